using Pryv.V1;
using Pryvd.Model;

namespace Pryvd.Summaries;

/// <summary>Says why a node cannot work with its cluster.</summary>
internal static class ClusterWarning
{
    public const string EffectOfLostQuorum =
        "Running projects continue, except those with automatic failover, which stop when their leases expire.";

    /// <returns>An empty string for a running node that has a leader.</returns>
    public static string Describe(StatusReply status) =>
        status switch
        {
            { State: "running", Quorum: true } => "",
            { State: "new" } =>
                "This node is not in a cluster. 'pryvd init --cluster NAME' creates one, 'pryvd join PEER --token-file FILE' joins one.",
            { State: "joining" } => "This node is joining its cluster.",
            { Problem.Length: > 0 } => $"This node has stopped: {status.Problem}",
            { Denial.Length: > 0 } => $"The cluster no longer accepts this node. {status.Denial}",
            { CutOff.Length: > 0 } => $"{status.CutOff} {AgeOf(status)}",
            _ => $"No leader: an election needs {MajorityOf(status)}. Nothing can be changed. {EffectOfLostQuorum} "
                + $"{status.WaitsFor} {AgeOf(status)}".TrimStart(),
        };

    private static string MajorityOf(StatusReply status)
    {
        var voters = status.Members.Where(member => member.Role != "learner").Select(member => member.Name).ToList();
        return (voters.Count > 1 ? $"{(voters.Count / 2) + 1} of " : "") + string.Join(", ", voters);
    }

    private static string AgeOf(StatusReply status) =>
        $"This is what {status.Node} knew {(status.Info.AgeMs < 0 ? "last" : $"{Age.Format(status.Info.AgeMs)} ago")}.";
}
