using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Components;
using Pryvd.Model.Networking;
using Pryvd.Model.Receivers;
using Pryvd.Network;
using Pryvd.Specs.Compose;

namespace Pryvd.Alerts;

/// <summary>
/// Builds one alert for each protection that was never set up. Such an alert stands until the protection exists, or until an
/// operator accepts its absence.
/// </summary>
internal static class MissingProtectionAlerts
{
    private const int MinNodesForFailover = 3;

    public static IEnumerable<Notice> Collect(ClusterState state)
    {
        var withData = state
            .Running.Components.Values.Where(component => !component.Deleting)
            .Where(component => StoresData(component.Spec) || HasImageVolumes(state, component.Spec))
            .Where(component => state.Running.Assignments.ForComponent(component.Name).Any(assignment => assignment.HomeMade))
            .Select(component => component.Spec)
            .ToList();
        return Unaccepted(
            state,
            [.. ForData(state, withData), .. NoReceiver(state), .. NoHostFailover(state), .. NetworkOff(state)]
        );
    }

    /// <summary>Returns the texts of the alerts that the data of new components will raise.</summary>
    public static IEnumerable<string> ForNewComponents(ClusterState state, IEnumerable<ComponentSpec> specs)
    {
        // Most plain programs never use their data folder, so the plan mentions only declared volumes.
        var withData = specs
            .Where(spec => !state.Running.Components.ContainsKey(spec.Name) && StoresData(spec))
            .Where(spec => spec.ProcessSpecs.Any(process => process.Folders.Count > 0))
            .ToList();
        return Unaccepted(state, ForData(state, withData)).Select(notice => notice.Text);
    }

    /// <summary>Whether neither a compose file nor any of its images has a volume. An image that is not recorded may have one.</summary>
    public static bool HasNoVolumes(ClusterState state, ComponentSpec spec) =>
        !StoresData(spec)
        && ProjectRecord.Find(state, spec.Name)?.ImageVolumes is { } images
        && spec.Parts.All(part => part.Image is { } image && images.ContainsKey(image.Id))
        && !HasImageVolumes(state, spec);

    private static IEnumerable<Notice> Unaccepted(ClusterState state, IEnumerable<Notice> notices)
    {
        var accepted = AcceptedAlerts.Read(state.Vars);
        return notices.Where(notice => !accepted.Contains(notice.Code.Name));
    }

    private static bool StoresData(ComponentSpec spec) =>
        spec.KeepsData && spec.ProcessSpecs.Any(process => process.Image is null || StandIns.WritesData(process));

    private static bool HasImageVolumes(ClusterState state, ComponentSpec spec) =>
        spec.KeepsData
        && ProjectRecord.Find(state, spec.Name)?.ImageVolumes is { } images
        && spec.Parts.Any(part =>
            part is { IsCache: false, HasDisposableVolumes: false, Image: { } image }
            && images.GetValueOrDefault(image.Id, []).Any(volume => ImageSpec.HoldsData(volume.TrimEnd('/')))
        );

    private static IEnumerable<Notice> ForData(ClusterState state, List<ComponentSpec> withData) =>
        NoSecondCopy(state, withData).Concat(NoBackups(state, withData));

    /// <summary>A file or a cluster setting that turns standbys off is a decision, and raises no alert.</summary>
    private static IEnumerable<Notice> NoSecondCopy(ClusterState state, List<ComponentSpec> withData)
    {
        if (CountWorkers(state) < 2 || SettingRule.Standby.Find(state.Vars) is not null)
        {
            return [];
        }

        // With fewer nodes, the loss of one ends the quorum, and no failover follows.
        var standby = state.Nodes.Active.Count() >= MinNodesForFailover ? Standbys.ContinuousWord : "5m";
        return withData
            .Where(spec =>
                spec.StandbyMs is null && Standbys.AreSupported(spec) && Standbys.IntervalMs(state.Settings, spec) == 0
            )
            .Select(spec => spec.ProjectName)
            .Distinct()
            .Select(project => new Notice(
                AlertCode.NoSecondCopy,
                $"component/{project}",
                $"The data of {project} is on only one machine. {RemedyFor(project)}, or accept the risk with 'standby: none'."
            ));

        string RemedyFor(string project) =>
            ProjectRecord.Find(state, project) is null
                ? $"Add 'standby: {standby}' to its file (in a compose file, under x-pryvd) and deploy it"
                : $"Run 'pryvd up' again. If its plan adds no copy, add 'standby: {standby}' under x-pryvd";
    }

    private static IEnumerable<Notice> NoBackups(ClusterState state, List<ComponentSpec> withData)
    {
        if (BackupSettings.From(state.Vars).To.Length == 0 && withData.Exists(spec => spec.Backup))
        {
            yield return Create(
                AlertCode.NoBackups,
                "repository",
                "The cluster has no backups. Set them up with 'pryvd backup setup LOCATION'"
            );
        }
    }

    private static IEnumerable<Notice> NoReceiver(ClusterState state)
    {
        // The settings of receivers are sealed. Without a zone, only a command that gets no alerts makes the leader track addresses.
        var followsAddresses = ServingNodes.TextOf(state, ServingNodes.Key) is not null && PublicZone.Find(state) is null;
        if (state.Running.Components.Count > 0 && ReceiverSetting.In(state.Vars).Count() <= (followsAddresses ? 1 : 0))
        {
            yield return Create(
                AlertCode.NoReceiver,
                "receivers",
                "Alerts reach nobody. Add a receiver with 'pryvd notify add ADDRESS'"
            );
        }
    }

    /// <summary>The cluster cannot see a load balancer or a floating address, so their operator accepts this alert.</summary>
    private static IEnumerable<Notice> NoHostFailover(ClusterState state)
    {
        if (
            state.Nodes.Active.Count() < MinNodesForFailover
            || state.Running.Assignments.ForComponent(ServingNodes.Proxy).Count() < 2
            || PublicZone.Find(state) is not null
            || ServingNodes.TextOf(state, ServingNodes.Key) is not null
        )
        {
            yield break;
        }

        var hosts = state
            .Running.Components.Values.Where(component => !component.Deleting)
            .SelectMany(component => component.Spec.Routes.Where(route => !route.IsPrivate))
            .Select(route => HostPattern.ToWildcard(route.Host))
            .Distinct()
            .ToList();
        if (hosts.Count > 0)
        {
            var names = hosts.Count == 1 ? hosts[0] : $"{hosts[0]} and {hosts.Count - 1} more";
            yield return Create(
                AlertCode.NoHostFailover,
                "hosts",
                $"Visitors of {names} are still sent to a machine after it has failed. Delegate a name to the cluster with "
                    + "'pryvd dns enable NAME'"
            );
        }
    }

    /// <summary>The cluster cannot see a VPN below its nodes, so its operator accepts this alert.</summary>
    private static IEnumerable<Notice> NetworkOff(ClusterState state)
    {
        if (
            state.Cluster?.Network is null
            && state.Running.Components.ContainsKey(ServingNodes.Proxy)
            && state.Nodes.Active.Count(node => !NetworkChecks.IsLoopback(node.Host)) > 1
            && state.Running.Components.Values.Any(component => component.Spec.Routes.Any(route => !route.IsPrivate))
        )
        {
            yield return Create(
                AlertCode.NetworkOff,
                "network",
                "The proxy passes requests to other nodes unencrypted, with their passwords and cookies. Turn on the private "
                    + "network with 'pryvd network enable'"
            );
        }
    }

    private static Notice Create(AlertCode code, string topic, string text) =>
        new(code, $"cluster/{topic}", $"{text}, or end this alert with 'pryvd alert accept {code.Name}'.");

    private static int CountWorkers(ClusterState state) =>
        state.Nodes.Active.Count(node => node is { Role: not NodeRole.Witness } && node.Has(Duty.Worker));
}
