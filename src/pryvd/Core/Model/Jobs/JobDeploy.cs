using Pryvd.Model.Components;

namespace Pryvd.Model.Jobs;

/// <summary>A new version of a project, which is applied atomically with a job's step.</summary>
/// <param name="IfVersion">The version from which the spec was made.</param>
/// <param name="RollsBackData">Whether the update runs as with <c>rollback: data</c>, whatever the spec says.</param>
public sealed record JobDeploy(ComponentSpec Spec, long IfVersion, bool RollsBackData);
