using Google.Protobuf;
using Pryv.Internal.V1;

namespace Pryvd.Tests.Sessions;

/// <summary>Real messages must not exceed the sizes that the simulator assumes (tests/Simulation/Observers/Costs.cs).</summary>
public sealed class MessageSizeTests
{
    private const string Node = "0123456789abcdef";

    [Fact]
    public void Messages_between_observers_and_members_are_no_larger_than_the_simulator_assumes()
    {
        var status = new Standing
        {
            Commit = 100_000_000,
            Applied = 100_000_000,
            Term = 10_000,
            LeaderNode = Node,
            LeaderAddress = "192.168.100.100:7411",
            AgeMs = 100_000,
            Depth = 4,
        };

        Assert.InRange(new PullFrame { Standing = status }.CalculateSize(), 1, 80);
        Assert.InRange(
            new PullRequest
            {
                ProtocolVersion = 1,
                ClusterId = Node + Node,
                Epoch = 100,
                Index = 100_000_000,
            }.CalculateSize(),
            1,
            60
        );
    }

    [Fact]
    public void An_entry_with_a_256_byte_value_is_no_larger_than_the_simulator_assumes()
    {
        var command = new CommandEnvelope
        {
            Version = 1,
            RequestId = Node + Node,
            RequestIndex = 100_000_000,
            TimeMs = DateTimeOffset.UnixEpoch.AddYears(100).ToUnixTimeMilliseconds(),
            Actor = new Actor
            {
                Node = "a-node-of-some-name",
                Uid = 1000,
                Pid = 100_000,
            },
            Cause = "var set",
            SetVars = new SetVars
            {
                Writes =
                {
                    new VarWrite
                    {
                        Scope = "cluster",
                        Key = "some.key",
                        Json = ByteString.CopyFromUtf8(new string('x', 256)),
                    },
                },
            },
        };
        var entry = new PulledEntry
        {
            Term = 10_000,
            Kind = 1,
            Data = command.ToByteString(),
        };

        Assert.InRange(new PulledEntries { First = 100_000_000, Entries = { entry } }.CalculateSize(), 256, 420);
    }
}
