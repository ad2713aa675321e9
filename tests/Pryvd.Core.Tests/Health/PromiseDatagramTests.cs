using Google.Protobuf;
using Pryv.Internal.V1;
using Pryvd.Health;

namespace Pryvd.Tests.Health;

/// <summary>Invariant 7: only an unchanged answer to this guard's own request counts as a promise.</summary>
public sealed class PromiseDatagramTests
{
    private const long TtlMs = 2_000;
    private static readonly ByteString Secret = ByteString.CopyFromUtf8("secret");

    private readonly PromiseIssuer _issuer = new(Secret, startedMs: 0);

    public PromiseDatagramTests() => _issuer.Configure(new PromiseSettings { Applied = 10, Holders = { ["a"] = 7, ["b"] = 7 } });

    [Fact]
    public void A_promise_counts_from_when_it_was_requested()
    {
        var collector = CreateCollector();

        Assert.True(collector.Accept(PromiseDatagram.Parse(Answer(Request(collector), nowMs: 900)!)!));
        Assert.Equal(100 + TtlMs, collector.CoveredUntilMs);
    }

    [Fact]
    public void No_changed_bit_goes_unnoticed()
    {
        var collector = CreateCollector();
        var request = Request(collector);

        Assert.All(WithEachBitChanged(request), changed => Assert.Null(_issuer.Answer(changed, 0)));
        Assert.All(WithEachBitChanged(Answer(request)!), changed => Assert.False(collector.Accept(changed)));
    }

    [Fact]
    public void A_reflected_request_and_a_promise_from_before_a_reboot_are_no_promises()
    {
        var request = Request(CreateCollector());

        Assert.False(CreateCollector().Accept(PromiseDatagram.Parse(request)!));
        Assert.False(CreateCollector(nonce: 2).Accept(PromiseDatagram.Parse(Answer(request)!)!));
    }

    [Fact]
    public void The_key_of_another_holder_gets_no_promise() => Assert.Null(Answer(Request(CreateCollector(keyOf: "b"))));

    [Fact]
    public void A_withdrawal_reports_the_last_promise_and_an_older_state_does_not_undo_it()
    {
        var request = Request(CreateCollector());
        Answer(request, nowMs: 500);

        _issuer.Configure(new PromiseSettings { Applied = 11 });
        var state = _issuer.Configure(new PromiseSettings { Applied = 10, Holders = { ["a"] = 7 } });

        Assert.Equal((11, 500), (state.Applied, state.WithdrawnBootMs));
        Assert.Null(Answer(request));
    }

    private static PromiseCollector CreateCollector(ulong nonce = 1, string keyOf = "a")
    {
        var promiser = new Promiser { Node = "voter", Key = ByteString.CopyFrom(PromiseDatagram.KeyOf(Secret, keyOf)) };
        var collector = new PromiseCollector(nonce);
        collector.Configure(
            new PromiseSettings
            {
                Node = "a",
                Promisers = new()
                {
                    Group = 7,
                    Needed = 1,
                    TtlMs = TtlMs,
                    Promisers = { promiser },
                },
            }
        );
        return collector;
    }

    private static byte[] Request(PromiseCollector collector) => Assert.Single(collector.CreateRequests(nowMs: 100)).Datagram;

    private static IEnumerable<PromiseDatagram> WithEachBitChanged(byte[] bytes) =>
        Enumerable
            .Range(0, bytes.Length * 8)
            .Select(bit =>
                PromiseDatagram.Parse([
                    .. bytes.Select((value, index) => (byte)(index == bit / 8 ? value ^ (1 << (bit % 8)) : value)),
                ])
            )
            .OfType<PromiseDatagram>();

    private byte[]? Answer(byte[] request, long nowMs = 0) => _issuer.Answer(PromiseDatagram.Parse(request)!, nowMs);
}
