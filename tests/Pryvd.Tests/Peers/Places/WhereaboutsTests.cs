using Grpc.Core;
using Pryvd.Peers.Places;

namespace Pryvd.Tests.Peers.Places;

public sealed class WhereaboutsTests
{
    private readonly Whereabouts _places = new();

    [Fact]
    public void A_node_is_believed_about_where_it_is_until_the_record_changes()
    {
        Assert.Equal(["old"], _places.Of("n", "old"));
        Assert.True(_places.Said("n", "new", "old"));
        Assert.False(_places.Said("n", "new", "old"));
        Assert.Equal(["new", "old"], _places.Of("n", "old"));

        Assert.Equal("newer", _places.Of("n", "newer")[0]);
        Assert.False(_places.Said("n", "newer", "newer"));
        Assert.Empty(_places.Moved);
    }

    [Fact]
    public void What_others_say_of_it_counts_after_what_it_says_itself()
    {
        _places.Said("n", "said", "record");
        _places.Heard("n", "hearsay", "record");

        Assert.Equal(["said", "record", "hearsay"], _places.Of("n", "record"));
    }

    [Theory]
    [InlineData("")]
    [InlineData("no address:1")]
    [InlineData("here:port")]
    public void What_is_no_address_is_not_taken(string text)
    {
        Assert.False(_places.Said("n", text, "record"));
        _places.Heard("n", text, "record");

        Assert.Equal(["record"], _places.Of("n", "record"));
    }

    [Fact]
    public void Only_a_few_addresses_of_a_node_are_kept()
    {
        foreach (var number in Enumerable.Range(0, 100))
        {
            _places.Said("n", $"said-{number}", "record");
            _places.Heard("n", $"heard-{number}", "record");
        }

        Assert.InRange(_places.Of("n", "record").Count, 2, 4);
    }

    [Fact]
    public async Task Each_address_is_tried_and_the_one_that_answers_is_kept()
    {
        _places.Said("n", "gone", "record");
        _places.Heard("n", "here", "record");
        List<string> tried = [];

        Assert.Equal("here", await _places.DialAsync("n", "record", At("here")));
        Assert.Equal(["gone", "record", "here"], tried);
        Assert.Equal(["here", "record"], _places.Of("n", "record"));

        var nowhere = await Assert.ThrowsAsync<RpcException>(() => _places.DialAsync("n", "record", At("nowhere")));
        Assert.Equal("nobody at here", nowhere.Status.Detail);

        // The record now has the machine's address on another network.
        Assert.Equal("here", await _places.DialAsync("n", "changed record", At("here")));

        Func<string, Task<string>> At(string place) => address =>
        {
            tried.Add(address);
            return address == place ? Task.FromResult(address) : throw new RpcException(new Status(StatusCode.Unavailable, $"nobody at {address}"));
        };
    }
}
