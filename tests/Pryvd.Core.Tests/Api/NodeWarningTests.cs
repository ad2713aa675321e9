using Pryvd.Model;

namespace Pryvd.Tests.Api;

public sealed class NodeWarningTests
{
    private const long Midnight = 1_799_107_200_000;

    [Fact]
    public void A_list_that_is_too_long_keeps_the_other_kinds_and_counts_the_folders_that_it_omits()
    {
        var folders = Enumerable
            .Range(0, 150)
            .Select(number => new NodeWarning(NodeWarningKind.DataLeftBehind, $"db/{number}.moved-1"));

        var warnings = NodeWarnings.From(folders.Append(new NodeWarning(NodeWarningKind.StandbyOutdated, "db/0")));

        Assert.Equal(NodeWarnings.MaxCount, warnings.Count);
        Assert.Equal(NodeWarningKind.StandbyOutdated, warnings.First().Kind);
        Assert.Equal(new NodeWarning(NodeWarningKind.MoreOmitted, "52"), warnings.Last());
        Assert.Equal(warnings, NodeWarnings.From(warnings));
    }
}
