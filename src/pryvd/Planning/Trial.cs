using System.Globalization;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>How an instance is doing with the current version.</summary>
internal enum TrialResult
{
    Passed,
    Trying,
    Failed,
}

/// <summary>An instance that has the current version, and whether the update has to wait for it.</summary>
/// <param name="Why">What the update waits for, or what failed.</param>
/// <param name="ByTime">Whether the wait only needs time to pass.</param>
internal sealed record Trial(Sorted Item, TrialResult Result, string Why, bool ByTime = false)
{
    /// <param name="isOfChecks">Whether only the checks have changed. Only the node can then tell whether the recorded status
    /// predates them.</param>
    /// <returns>Null if the update does not wait for the instance, because it should not run or its node is
    /// unavailable.</returns>
    public static Trial? Of(PlanDraft draft, Sorted item, bool isOfChecks)
    {
        if (item is not { Stays: true, Bucket: not Bucket.WaitForHome, Assignment: { Wanted: true } held } || held.RunVersion != item.Component.RunVersion || IsOnDead(draft, held))
        {
            return null;
        }

        var status = draft.Input.Running.StatusOf(held);
        if (!draft.Input.Running.IsWell(held))
        {
            return Unwell(draft, item, held, status);
        }

        if (isOfChecks && (status?.Note == StatusNote.ChecksAwaited || !HasTold(draft, held)))
        {
            return new Trial(item, TrialResult.Trying, $"waiting until the changed checks of {item.Instance} have passed");
        }

        return item.Component.Update.Stage is UpdateStage.Canary or UpdateStage.Rolling && WhyYoung(draft, item) is { } young
            ? new Trial(item, TrialResult.Trying, young, ByTime: true)
            : new Trial(item, TrialResult.Passed, "");
    }

    /// <summary>
    /// A healthy instance may still crash shortly afterwards. Returns null once it has been healthy long enough for the next one
    /// to follow.
    /// </summary>
    public static string? WhyYoung(PlanDraft draft, Sorted item) =>
        draft.Input.Running.StatusOf(item.Assignment!) is { State: InstanceState.Healthy } status && draft.Input.TimeMs - draft.Input.State.PastMs(status.SinceMs) < item.Component.Spec.Updating.HealthyForMs
            ? $"waiting until {item.Instance} has been healthy for {Seconds(item.Component.Spec.Updating.HealthyForMs)}"
            : null;

    private static Trial Unwell(PlanDraft draft, Sorted item, Assignment held, InstanceStatus? status)
    {
        var (isTrial, version) = (item.Component.Update.IsTrial, item.Component.Version);
        var isOfThis = status is { Note: not StatusNote.PortTaken } && (!isTrial || status.SpecVersion == held.RunVersion);
        if (isOfThis && item.Component.Update.IsEndedBy(status!.State))
        {
            return new Trial(item, TrialResult.Failed, $"{item.Instance} is {StateText.Of(status.State)} with version {version}: {status.Detail}");
        }

        if (isTrial && status?.Note == StatusNote.GivenUp && HasTold(draft, held))
        {
            return new Trial(item, TrialResult.Failed, $"on {item.Instance}, {status.Detail}");
        }

        return isTrial && status?.Note != StatusNote.Releasing && IsLate(draft, item.Component, held, status)
            ? new Trial(item, TrialResult.Failed, $"{item.Instance} was not healthy {Seconds(item.Component.Spec.Updating.DeadlineMs)} after it got version {version}{Said(status)}")
            : new Trial(item, TrialResult.Trying, $"waiting until {item.Instance} is healthy with version {version}");
    }

    /// <summary>The release hook has its own timeout, so the deadline counts from the hook's end.</summary>
    private static bool IsLate(PlanDraft draft, Component component, Assignment held, InstanceStatus? status) =>
        held.GivenMs > 0 && draft.Input.TimeMs - draft.Input.State.PastMs(held.Release > 0 && status is not null ? Math.Max(held.GivenMs, status.SinceMs) : held.GivenMs) > component.Spec.Updating.DeadlineMs
        && draft.Input.State.Nodes.Find(held.Node) is { State: NodeState.Ready or NodeState.Draining };

    /// <summary>
    /// Whether the node has read the assignment, and the recorded status matches its latest report. A node that is down for
    /// maintenance is not waited for.
    /// </summary>
    private static bool HasTold(PlanDraft draft, Assignment held) =>
        draft.Input.State.Nodes.Find(held.Node) is not { State: NodeState.Ready or NodeState.Draining }
        || draft.Input.View.Find(held.Node) is { } node && node.Applied >= held.Changed.Value && !node.Differing.Contains(held.Instance);

    private static bool IsOnDead(PlanDraft draft, Assignment held) => draft.Input.State.Nodes.Find(held.Node)?.State is null or NodeState.Dead;

    private static string Said(InstanceStatus? status) => status is null or { Detail: "" } ? "" : $": {status.Detail}";

    private static string Seconds(int ms) => string.Create(CultureInfo.InvariantCulture, $"{ms / 1_000.0:0.#} s");
}
