using Pryvd.Membership;
using Pryvd.Sessions;
using Pryvd.Tests.Api;

namespace Pryvd.Tests.Membership;

/// <summary>
/// M11: surviving nodes are compared as in an election (Raft, section 5.4.1), because a longer log may end in uncommitted entries
/// of an older term.
/// </summary>
public sealed class RecoverPlanTests
{
    [Fact]
    public async Task A_survivor_reports_the_term_and_index_of_its_last_entry()
    {
        await using var node = await TestNode.InitAsync();
        await FirstReport.WaitAsync(node.Session);
        var session = (MemberSession)node.Session;
        var (plan, last) = (RecoverFlow.Plan(session), session.Runner.Status.Last);

        Assert.Equal((last.Term.Value, last.Index.Value), (plan.LastTerm, plan.LastIndex));
        Assert.Contains($"term {last.Term} and index {last.Index}", plan.Message, StringComparison.Ordinal);
        Assert.Contains("highest term, and among those the highest index", plan.Message, StringComparison.Ordinal);
    }
}
