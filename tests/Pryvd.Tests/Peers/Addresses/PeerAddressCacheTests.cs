using Grpc.Core;
using Pryvd.Peers.Addresses;

namespace Pryvd.Tests.Peers.Addresses;

public sealed class PeerAddressCacheTests
{
    private readonly PeerAddressCache _addresses = new();

    [Fact]
    public void A_self_reported_address_is_preferred_until_the_record_changes()
    {
        Assert.Equal(["old"], _addresses.CandidatesFor("n", "old"));
        Assert.True(_addresses.RecordSelfReported("n", "new", "old"));
        Assert.False(_addresses.RecordSelfReported("n", "new", "old"));
        Assert.Equal(["new", "old"], _addresses.CandidatesFor("n", "old"));

        Assert.Equal("newer", _addresses.CandidatesFor("n", "newer")[0]);
        Assert.False(_addresses.RecordSelfReported("n", "newer", "newer"));
        Assert.Empty(_addresses.Moved);
    }

    [Fact]
    public void An_address_reported_by_others_ranks_below_a_self_reported_one()
    {
        _addresses.RecordSelfReported("n", "said", "record");
        _addresses.AddHint("n", "hearsay", "record");

        Assert.Equal(["said", "record", "hearsay"], _addresses.CandidatesFor("n", "record"));
    }

    [Theory]
    [InlineData("")]
    [InlineData("no address:1")]
    [InlineData("here:port")]
    public void An_invalid_address_is_ignored(string text)
    {
        Assert.False(_addresses.RecordSelfReported("n", text, "record"));
        _addresses.AddHint("n", text, "record");

        Assert.Equal(["record"], _addresses.CandidatesFor("n", "record"));
    }

    [Fact]
    public void Only_a_few_addresses_of_a_node_are_kept()
    {
        foreach (var number in Enumerable.Range(0, 100))
        {
            _addresses.RecordSelfReported("n", $"said-{number}", "record");
            _addresses.AddHint("n", $"heard-{number}", "record");
        }

        Assert.InRange(_addresses.CandidatesFor("n", "record").Count, 2, 4);
    }

    [Fact]
    public async Task Each_address_is_tried_and_the_one_that_answers_is_kept()
    {
        _addresses.RecordSelfReported("n", "gone", "record");
        _addresses.AddHint("n", "here", "record");
        List<string> tried = [];

        Assert.Equal("here", await _addresses.DialAsync("n", "record", At("here")));
        Assert.Equal(["gone", "record", "here"], tried);
        Assert.Equal(["here", "record"], _addresses.CandidatesFor("n", "record"));

        var nowhere = await Assert.ThrowsAsync<RpcException>(() => _addresses.DialAsync("n", "record", At("nowhere")));
        Assert.Equal("nobody at here", nowhere.Status.Detail);

        // The record now has the machine's address on another network.
        Assert.Equal("here", await _addresses.DialAsync("n", "changed record", At("here")));

        Func<string, Task<string>> At(string reachable) =>
            address =>
            {
                tried.Add(address);
                return address == reachable
                    ? Task.FromResult(address)
                    : throw new RpcException(new Status(StatusCode.Unavailable, $"nobody at {address}"));
            };
    }
}
