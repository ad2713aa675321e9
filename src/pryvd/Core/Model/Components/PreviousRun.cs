namespace Pryvd.Model.Components;

/// <summary>
/// The version that an instance ran before the current update. Its processes keep running until the release steps, such as
/// migrations, have succeeded and the new version is healthy. A rollback reuses the version numbers stored here, so it restarts
/// nothing.
/// </summary>
/// <param name="RunVersion">
/// The spec version whose runtime settings the instance used before the update (<see cref="Assignment.RunVersion"/>).
/// </param>
/// <param name="Unchanged">
/// The instance's programs that were still running an even older version before this update (<see cref="Assignment.Unchanged"/>).
/// </param>
/// <param name="HasOtherParts">
/// Whether the update adds, removes or renames a service. That changes the services' network addresses, so the old and new
/// versions cannot run side by side.
/// </param>
public sealed record PreviousRun(long RunVersion, IReadOnlyDictionary<string, long> Unchanged, bool HasOtherParts)
{
    /// <summary>
    /// Returns the record of an instance's previous version when the instance gets a spec that needs a restart. Returns null if
    /// no record is needed.
    /// </summary>
    public static PreviousRun? After(ComponentTables running, Assignment old, ComponentSpec spec)
    {
        // The two versions never run side by side if data rollback is enabled: all old processes stop before the new version
        // starts.
        if (!(Overlaps(spec) || Overlaps(old.Spec)) || RollsBackData(spec) || RollsBackData(old.Spec))
        {
            return null;
        }

        var hasOtherParts = !HaveSameParts(old.Spec, spec);
        return old.Previous is { } previous && !HasStarted(running, old)
            ? previous with
            {
                HasOtherParts = previous.HasOtherParts || hasOtherParts,
            }
            : new PreviousRun(old.RunVersion, old.Unchanged, hasOtherParts);
    }

    /// <summary>
    /// Returns the number of an earlier version that an instance ran with the same runtime settings as the given spec, or null if
    /// there is none.
    /// </summary>
    /// <param name="isRollback">If false, only a version that is still running is returned.</param>
    public static long? FindRunVersion(ComponentTables running, ComponentSpec spec, bool isRollback) =>
        running
            .Assignments.ForComponent(spec.Name)
            .Where(assignment => assignment.Previous is not null && (isRollback || !HasStarted(running, assignment)))
            .Select(assignment => running.Versions.Find(spec.Name, assignment.Previous!.RunVersion))
            .Distinct()
            .FirstOrDefault(version =>
                version is not null
                && RuntimeSpec.Fingerprint(version.Spec, withFiles: true) == RuntimeSpec.Fingerprint(spec, withFiles: true)
            )
            ?.Version;

    public static bool HaveSameParts(ComponentSpec one, ComponentSpec other) => LayoutOf(one).SequenceEqual(LayoutOf(other));

    private static IEnumerable<(string, bool, string, string)> LayoutOf(ComponentSpec spec) =>
        spec.Parts.Select(part => (part.Name, part.Image is null, part.Network, part.Address));

    private static bool HasStarted(ComponentTables running, Assignment assignment) =>
        running.StatusOf(assignment)?.SpecVersion == assignment.RunVersion;

    private static bool Overlaps(ComponentSpec spec) => ReleaseSteps.HasRelease(spec) || StandIns.OwnersIn(spec).Any();

    private static bool RollsBackData(ComponentSpec spec) => spec.EffectiveUpdatePolicy.RollsBackData;
}
