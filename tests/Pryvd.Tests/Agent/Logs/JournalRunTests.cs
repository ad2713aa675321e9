using Pryvd.Agent.Logs;

namespace Pryvd.Tests.Agent.Logs;

public sealed class JournalRunTests
{
    [Theory]
    [InlineData("a", "1", "a", "1", false)]
    [InlineData("a", "1", "b", "2", true)]
    [InlineData("a", "1", "a", "2", false)]
    [InlineData("a", "", "b", "", true)]
    [InlineData("a", "1", "", "1", false)]
    [InlineData("a", "1", "", "", false)]
    [InlineData("", "1", "b", "2", true)]
    [InlineData("", "1", "", "2", true)]
    public void A_line_that_journald_reached_after_the_end_of_its_run_belongs_to_that_run(
        string invocation,
        string stream,
        string next,
        string nextStream,
        bool isAnother
    ) => Assert.Equal(isAnother, new JournalRun(invocation, stream).DiffersFrom(new JournalRun(next, nextStream)));
}
