using System.Globalization;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>Handles the <c>release</c> hook, which runs once per version before that version starts.</summary>
public sealed partial class AgentCore
{
    /// <summary>The hook uses the folder that its instance creates, so the folder is treated as ready.</summary>
    private static readonly FolderFacts _folderOfProgram = FolderFacts.Unknown with { Stage = FolderStage.Ready, LookAtMs = long.MaxValue };

    /// <summary>Marks a release hook as failed when it exceeds its timeout.</summary>
    private void LimitRelease(InstanceFacts facts)
    {
        if (facts.Order is not { IsRelease: true } order)
        {
            return;
        }

        _instances[facts.Instance] = facts = facts with { Folder = _folderOfProgram };
        var timeoutMs = order.Spec.Hooks[HookNames.Release].TimeoutMs;
        if (facts.Current is { } run && _nowMs >= run.StartedBootMs + timeoutMs)
        {
            _instances[facts.Instance] = facts with { Health = new HealthFacts(run.Run, false, string.Create(CultureInfo.InvariantCulture, $"it did not finish within {timeoutMs / 1_000.0:0.#} s")) };
        }
        else if (facts.Current is { } early)
        {
            Wake(early.StartedBootMs + timeoutMs);
        }
    }

    /// <summary>
    /// Returns the version state while the release hook is pending, or null. During an update no part of the previous version
    /// stops before the hook finishes. Otherwise only the part that has the hook waits.
    /// </summary>
    private VersionFacts? Unreleased(InstanceFacts facts)
    {
        if (facts.Order!.IsRelease || Others(facts).FirstOrDefault(other => other.Order is { IsRelease: true }) is not { } release || LocalDiff.IsDone(release))
        {
            return null;
        }

        var isUpdate = Others(facts).Append(facts).Any(part => part.Order is not { IsRelease: true } && part.Current is { } run && !part.Obeys(run));
        if (!isUpdate && release.Order!.Program != facts.Instance)
        {
            return null;
        }

        if (release.Status is { State: InstanceState.GaveUp } failed)
        {
            return new VersionFacts(VersionStage.Failed, $"hook {HookNames.Release} failed: {failed.Detail}; 'pryvd logs {release.Instance}' has its output", 1, null);
        }

        // The update's timeout is paused only while the hook runs, because the hook may wait for a part that cannot become healthy before the update.
        return VersionFacts.Unknown with { Stage = release is { Current: null, Starting: null, LastEnd: null } ? VersionStage.Preparing : VersionStage.Releasing };
    }

    /// <summary>
    /// The hook may depend on other parts, such as a database. Running parts of the previous version satisfy the dependency.
    /// </summary>
    private LocalStep? AwaitedByRelease(InstanceFacts facts)
    {
        var program = Facts(facts.Order!.Program);
        var awaited = facts.Order.Spec.After.Where(item => item.Value != PartStage.Done && Facts(facts.Instance with { Part = item.Key }) is not { Current.IsStarting: false, Status.State: InstanceState.Healthy }).Select(item => item.Key).ToList();
        if (program is { Current: null, Folder.Stage: not FolderStage.Ready })
        {
            return LocalStep.Say(InstanceState.Starting, "waits until the folder of its instance exists");
        }

        return awaited.Count > 0 ? LocalStep.Say(InstanceState.Starting, $"waits until {string.Join(" and ", awaited)} is healthy") : null;
    }
}
