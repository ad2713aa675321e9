using System.Globalization;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Notices;

namespace Pryvd.Api;

/// <summary>What `pryvd status` says of machines that need somebody (M14).</summary>
internal static class MachineNotices
{
    /// <summary>A certificate of a node is renewed ten days before its end, so that something is wrong by then.</summary>
    private static readonly TimeSpan Unrenewed = TimeSpan.FromDays(5);

    /// <summary>For how long status says that a disk was an older one.</summary>
    private static readonly TimeSpan Remembered = TimeSpan.FromDays(2);

    /// <summary>As many names stand in one sentence.</summary>
    private const int Most = 10;

    /// <param name="state">The cluster.</param>
    /// <param name="nowMs">The cluster's time.</param>
    public static IEnumerable<Notice> Of(ClusterState state, long nowMs) => Copies(state).Concat(OldDisks(state, nowMs)).Concat(Returned(state)).Concat(Needs(state, nowMs)).Concat(Certificates(state, nowMs));

    private static IEnumerable<Notice> Returned(ClusterState state) => state.Nodes.Living
        .SelectMany(node => ReturnedProject.On(node).Select(project => new Notice(AlertCode.ComposeProjectRestarted, $"node/{node.Name}", $"The compose project {project.Name} runs on {node.Name} again, though a component took its place: it answers with old data, and what is written there is not in the cluster. "
            + $"'{project.Command}' there ends it; then look for the unit, the cron line or the person that started it.")));

    private static IEnumerable<Notice> Copies(ClusterState state) => state.Nodes.Living
        .Where(node => !node.IsSilent && DiskCopies.Of(node) is not null)
        .Select(node => new Notice(AlertCode.MachineCloned, $"node/{node.Name}", $"A copy of the machine of {node.Name} was started at {DiskCopies.Of(node)}. It was refused and runs nothing, and {node.Name} goes on; 'pryvd status' there says how to make a new node of it."));

    /// <summary>What has newer data somewhere does not run, and is named with what does not.</summary>
    private static IEnumerable<Notice> OldDisks(ClusterState state, long nowMs) =>
        from node in state.Nodes.Living
        let disk = node.OldDisk
        where disk is not null && nowMs - state.PastMs(disk.SinceMs) < Remembered.TotalMilliseconds
        let held = state.Running.Assignments.On(node.Id).Where(held => held is { HomeMade: true, Spec.KeepsData: true, Role: not InstanceRole.Follower, HomeFrom: 0 } && held.Generation < disk.Since.Value).Select(held => $"{held.Instance}").ToList()
        where held.Count > 0
        select new Notice(AlertCode.OldDisk, $"node/{node.Name}", string.Create(CultureInfo.InvariantCulture, $"{node.Name} came back {Age.Of(nowMs - state.PastMs(disk.SinceMs))} ago with its disk as it was on {DateTimeOffset.FromUnixTimeMilliseconds(disk.Ms):yyyy-MM-dd HH:mm} UTC. ")
            + $"The cluster has no newer data of {string.Join(", ", held.Take(Most))}{(held.Count > Most ? $" and {held.Count - Most} more" : "")}, so {(held.Count == 1 ? "it goes" : "they go")} on with that. If you have newer data, stop the component and bring it into homes/{held[0]} there.");

    private static IEnumerable<Notice> Needs(ClusterState state, long nowMs) =>
        from node in state.Nodes.Living
        where !node.IsSilent
        from need in MachineNeed.Of(node)
        select need.Kind switch
        {
            MachineNeedKind.Reboot => new Notice(AlertCode.RebootRequired, $"node/{node.Name}", $"The machine of {node.Name} waits for a reboot since its last updates; 'pryvd node roll --reboot' reboots the machines one after the other."),
            MachineNeedKind.Certificate => new Notice(AlertCode.DashboardCertificateExpiring, $"node/{node.Name}", $"The certificate of the dashboard of {node.Name} ends on {need.Detail}: put a new one into the file that 'http_certificate' names there, and restart the daemon."),
            MachineNeedKind.Https => Https(need.Detail.Split(' '), nowMs),
            MachineNeedKind.Data => new Notice(AlertCode.DataLeftBehind, $"node/{node.Name}", Left(node, need.Detail.Split(' '))),
            _ => new Notice(AlertCode.StandbyOutdated, $"instance/{need.Detail}", $"The standby of {need.Detail} on {node.Name} is older than it should be; 'pryvd component explain {need.Detail}' says why."),
        };

    /// <summary>All nodes say the same of a certificate that they share, so it is one notice.</summary>
    /// <param name="words">The host name, and when its certificate ends.</param>
    /// <param name="nowMs">The cluster's time.</param>
    private static Notice Https(string[] words, long nowMs)
    {
        _ = long.TryParse(words[^1], CultureInfo.InvariantCulture, out var seconds);
        var end = DateTimeOffset.FromUnixTimeSeconds(Math.Clamp(seconds, 0, DateTimeOffset.MaxValue.ToUnixTimeSeconds()));
        var isOver = end.ToUnixTimeMilliseconds() <= nowMs;
        return new Notice(AlertCode.HttpsCertificateExpiring, $"host/{words[0]}", $"The HTTPS certificate of {words[0]} {(isOver ? $"ended on {end:yyyy-MM-dd}, and browsers refuse to go there" : $"ends on {end:yyyy-MM-dd} and was not renewed; after that, browsers refuse to go there")}. "
            + "Where examples/https renews it, 'pryvd logs certificates' says why; one of your own comes with 'pryvd var set --secret https.pem=@FILE'.") { IsOutage = isOver };
    }

    /// <param name="words">The folder, and the day on which it is deleted.</param>
    private static string Left(Node node, string[] words) =>
        $"{node.Name} has data in homes/{words[0]} of an instance that went on elsewhere without it. What was written last may be there alone; "
        + (words.Length > 1 ? $"it is deleted on {words[1]}, or earlier by you." : "it stays until you delete it.");

    private static IEnumerable<Notice> Certificates(ClusterState state, long nowMs) => state.Nodes.Living
        .Where(node => !node.IsSilent && node.Certificate.NotAfterMs - nowMs < Unrenewed.TotalMilliseconds)
        .Select(node => new Notice(AlertCode.NodeCertificateExpiring, $"node/{node.Name}", $"The certificate of {node.Name} {(node.Certificate.NotAfterMs <= nowMs ? "has ended" : $"ends in {Age.Of(node.Certificate.NotAfterMs - nowMs)}")} and was not renewed; 'journalctl -u pryvd' there says why."));
}
