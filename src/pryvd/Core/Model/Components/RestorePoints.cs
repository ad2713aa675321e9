using Pryvd.Model.Copies;
using Pryvd.Model.Projects;

namespace Pryvd.Model.Components;

/// <summary>
/// The data is copied just before a deploy is committed, when no process of it can have written. The node of a compose project then
/// advances that copy to the moment at which the old version has stopped, and the version history records that time.
/// </summary>
public static class RestorePoints
{
    /// <summary>The start of the stored cause of a version that a user's rollback has created.</summary>
    public const string RollbackCause = "component rollback";

    internal const string ApplyCause = "component apply";

    /// <summary>Whether a change starts other programs, which may then migrate the data.</summary>
    public static bool ChangesPrograms(ComponentSpec before, ComponentSpec after) =>
        !ProgramsOf(before).SequenceEqual(ProgramsOf(after));

    /// <summary>Whether a change starts an image that the project did not have. Any service can migrate the data of another.</summary>
    internal static bool BringsNewImage(ComponentSpec before, ComponentSpec after) =>
        ImagesOf(after).Except(ImagesOf(before)).Any();

    /// <summary>With <c>rollback: data</c>, the update makes a copy of its own.</summary>
    public static bool AppliesTo(ComponentSpec deployed) =>
        !deployed.EffectiveUpdatePolicy.RollsBackData && Project.MemberSpecsOf(deployed).Any(DataSet.HasFiles);

    /// <summary>Returns the newest version that changed the programs and was not a rollback, or null.</summary>
    /// <param name="versions">Oldest first.</param>
    public static ComponentVersion? LastDeploy(IReadOnlyList<ComponentVersion> versions) =>
        versions
            .Zip(versions.Skip(1))
            .Reverse()
            .Where(pair => IsDeploy(pair.First, pair.Second))
            .Select(pair => pair.Second)
            .FirstOrDefault();

    /// <summary>Returns the last deploy of a project if it was rolled back automatically or has not finished, and otherwise null.</summary>
    public static ComponentVersion? UnsuccessfulDeploy(ComponentTables running, Component project) =>
        Target.ComponentsOf(running, project).Any(member => member.Update is { Failed: > 0 } or { IsTrial: true })
        && LastDeploy(running.Versions.ForComponent(project.Name)) is { } deploy
        && (project.Update.Failed > 0 || deploy.Version == project.Version)
            ? deploy
            : null;

    /// <summary>Returns the time until which the data belonged to a version, or 0 if it has no restore point.</summary>
    public static long TimeOf(IReadOnlyList<ComponentVersion> versions, ComponentVersion target)
    {
        var next = versions.FirstOrDefault(item => item.Version > target.Version && ChangesPrograms(target.Spec, item.Spec));
        if (next is null || !AppliesTo(next.Spec))
        {
            return 0;
        }

        // A database that runs apart may get its new image before the project's other services stop.
        var last = versions.Last(item => item.Version < next.Version);
        var isLater = last.EndedMs > 0 && DatabasesOf(last.Spec).SequenceEqual(DatabasesOf(next.Spec));
        return isLater ? last.EndedMs : next.TimeMs;
    }

    /// <summary>Returns the node whose history can keep the instance's present data, or null.</summary>
    internal static NodeId? HistoryNodeOf(ClusterState state, Assignment assignment) =>
        assignment.Standby is { } standby
        && state.Nodes.Find(standby) is { IsRemoved: false, IsUnresponsive: false }
        && Standbys.IsContinuous(assignment.Spec)
        && CopyPolicy.HistoryMs(state) > 0
            ? standby
            : null;

    private static IEnumerable<string> DatabasesOf(ComponentSpec project) =>
        from member in Project.MemberSpecsOf(project)
        where member.Kind == MemberKind.Database
        select RuntimeSpec.Fingerprint(member, withFiles: true);

    private static bool IsDeploy(ComponentVersion before, ComponentVersion version) =>
        before.Outcome != VersionOutcome.Failed && !version.IsRollback && ChangesPrograms(before.Spec, version.Spec);

    private static IEnumerable<string> ImagesOf(ComponentSpec project) =>
        from member in Project.MemberSpecsOf(project)
        from process in member.ProcessSpecs
        where process.Image is not null
        select process.Image!.Id;

    private static IEnumerable<string> ProgramsOf(ComponentSpec project) =>
        Project.MemberSpecsOf(project).Select(member => RuntimeSpec.Fingerprint(member, withFiles: true));
}
