using System.Collections.Immutable;
using System.Globalization;
using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>
/// The stand-in of a container becomes the regular container when the old one has exited, so requests switch only once. The
/// driver knows such a stand-in under its owner's id from the start, and only the run number tells the two apart.
/// </summary>
internal static class PermanentStandIns
{
    /// <summary>Key in <see cref="InstanceRuntime.NotifiedHashes"/> under which the stand-in's latest run is persisted.</summary>
    private const string RunKey = "/run";

    private const int MaxRememberedRuns = 16;

    /// <summary>Returns the slot for the next stand-in, or none if the stand-in must be temporary.</summary>
    /// <param name="canForward">Whether the regular address and ports can be forwarded to the alternate slot.</param>
    public static ContainerSlot FreeSlot(InstanceRuntime owner, bool canForward) =>
        owner.Current?.Slot switch
        {
            ContainerSlot.Alternate => ContainerSlot.Regular,
            ContainerSlot.Regular when canForward && MayAlternate(owner.Assignment!) => ContainerSlot.Alternate,
            _ => ContainerSlot.None,
        };

    /// <summary>Returns the owner's assignment with the ports of a slot.</summary>
    public static Assignment InSlot(Assignment owner, ContainerSlot slot) =>
        slot == ContainerSlot.Alternate ? StandIns.OnSparePorts(owner) : owner;

    /// <summary>Records that a run which is about to start belongs to the stand-in.</summary>
    public static InstanceRuntime WithRun(InstanceRuntime standIn, long run) =>
        standIn with
        {
            PermanentRuns = [.. standIn.PermanentRuns.Append(run).TakeLast(MaxRememberedRuns)],
            NotifiedHashes = standIn.NotifiedHashes.SetItem(RunKey, run.ToString(CultureInfo.InvariantCulture)),
        };

    public static ImmutableList<long> RunsIn(AcceptedAssignment persisted) =>
        persisted.NotifiedHashes.TryGetValue(RunKey, out var run) ? [long.Parse(run, CultureInfo.InvariantCulture)] : [];

    public static bool HoldsSlot(InstanceRuntime standIn) =>
        (standIn.Starting ?? standIn.Current?.Run) is { } run && standIn.PermanentRuns.Contains(run);

    /// <summary>Moves the stand-in's run, and all that is known about it, to its idle owner.</summary>
    public static (InstanceRuntime Owner, InstanceRuntime StandIn) Promote(InstanceRuntime owner, InstanceRuntime standIn) =>
        (
            WithRunOf(owner, standIn) with
            {
                Leases = owner.Leases.Requested(standIn.LeasedUntilMs),
            },
            WithRunOf(standIn, new InstanceRuntime(standIn.Instance)) with
            {
                PermanentRuns = standIn.PermanentRuns.Remove(standIn.Current!.Run),
            }
        );

    private static InstanceRuntime WithRunOf(InstanceRuntime target, InstanceRuntime source) =>
        target with
        {
            Alive = source.Alive,
            AdoptedRun = source.AdoptedRun,
            Watched = source.Watched,
            Health = source.Health,
            CheckError = source.CheckError,
            Crashes = source.Crashes,
            StartFailure = null,
            NotifiedHashes = source.NotifiedHashes.Remove(RunKey),
            ReloadingRun = source.ReloadingRun,
            ReloadError = source.ReloadError,
            ListeningRun = source.ListeningRun,
            Listeners = source.Listeners,
            ReadSocketsAtMs = 0,
            Draining = null,
            Serves = source.Serves,
        };

    public static bool MayAlternate(Assignment owner) => PartNetworks.HasOwnAddress(owner) && owner.Spec.Address.Length == 0;
}
