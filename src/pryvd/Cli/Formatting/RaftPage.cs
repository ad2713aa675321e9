using Pryv.V1;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Formatting;

/// <summary>Prints a node's view of the consensus: the term, the indexes, each member's progress and the timers.</summary>
internal sealed class RaftPage(Terminal terminal)
{
    public void Print(StatusReply status)
    {
        Field("quorum", status.Quorum ? "yes" : "NO");
        Field("term", $"{status.Term}, epoch {status.Epoch}, cluster version {status.ClusterVersion}");
        Field("index", Index(status));
        if (status.Upstream is { } upstream)
        {
            var distance = upstream.Depth == 1 ? "a member" : $"{upstream.Depth} hops from a member";
            Field("upstream", upstream.Name == "" ? "NONE" : $"{upstream.Name} at {upstream.Address}, {distance}");
        }

        if (status.Timing is { ElectionMinMs: > 0 } timing)
        {
            Field("timing", $"heartbeat {timing.HeartbeatMs} ms, election {timing.ElectionMinMs} to {timing.ElectionMaxMs} ms");
            Field(
                "measured",
                $"round trip {Measured(timing.MeasuredRoundTripP99Ms)}, flush {Measured(timing.MeasuredFlushP99Ms)}"
            );
        }

        Progress(status);
    }

    private static string Index(StatusReply status)
    {
        var behind = status.CommitIndex - status.AppliedIndex;
        return behind <= 0
            ? $"{status.AppliedIndex}, all committed entries are applied"
            : $"{status.AppliedIndex} applied of {status.CommitIndex} committed, {behind} to go";
    }

    private void Progress(StatusReply status)
    {
        if (status.Members.Count == 0)
        {
            return;
        }

        terminal.Out.WriteLine();
        var table = new TextTable("", "MEMBER", "ROLE", "LAST SEEN", "BEHIND");
        foreach (var member in status.Members)
        {
            var behind = member.MatchIndex < 0 ? "?" : $"{Math.Max(0, status.CommitIndex - member.MatchIndex)}";
            table.Row(member.Leader ? "*" : "", member.Name, member.Role, LastContact(member), behind);
        }

        table.Print(terminal);
        terminal.Out.WriteLine("* leader; the LAST SEEN and BEHIND columns are available only on the leader");
    }

    private static string LastContact(Member member) =>
        member.LastContactMs switch
        {
            _ when member.Leader => "-",
            < 0 => "?",
            var milliseconds => $"{DurationText.Format(TimeSpan.FromMilliseconds(milliseconds))} ago",
        };

    private static string Measured(int milliseconds) => milliseconds == 0 ? "not yet" : $"p99 {milliseconds} ms";

    private void Field(string name, string value) => terminal.Out.WriteLine(StatusPage.FieldLine(name, value));
}
