using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Messages;
using UpdatePolicy = Pryvd.Model.Components.UpdatePolicy;

namespace Pryvd.Cli.Client;

/// <summary>Waits until all instances of the applied components are up to date and healthy, and shows the progress.</summary>
internal sealed class HealthyWait(Call call)
{
    /// <summary>Delay before telling the user why the command is still waiting.</summary>
    private static readonly TimeSpan NoticeDelay = TimeSpan.FromSeconds(3);

    /// <summary>Most programs compute for some seconds when they start.</summary>
    private static readonly TimeSpan WorkNoticeDelay = TimeSpan.FromSeconds(20);

    /// <summary>A halted update counts as failed only after it has stayed halted for this long.</summary>
    private static readonly TimeSpan HaltGracePeriod = TimeSpan.FromSeconds(5);

    /// <summary>Whether the caller removes the component after a failure or Ctrl-C.</summary>
    public bool RollsBackOnFailure { get; init; }

    /// <summary>
    /// How long all instances must stay healthy before the wait ends. The delay is needed because a node takes a moment to notice
    /// that a new version fails.
    /// </summary>
    public TimeSpan MinHealthyTime { get; init; }

    /// <summary>
    /// Names of newly created components. The cluster checks that a component stays healthy only after an update, so for new ones
    /// the CLI does it.
    /// </summary>
    public IReadOnlySet<string> New { get; init; } = new HashSet<string>();

    /// <summary>Begins each error message, to say that the change itself succeeded.</summary>
    public string Done { get; init; } = "The change was applied";

    /// <summary>Whether the progress of a project is shown by service, instead of by instance.</summary>
    public bool ByService { get; init; }

    /// <summary>Null unless a compose project is deployed.</summary>
    public DependencyWatch? Dependencies { get; init; }

    /// <summary>Selects the instances that the caller can repair. One that is stuck ends the wait, even if others are not.</summary>
    public Func<Instance, bool> CanRepair { get; init; } = _ => false;

    private ServiceProgress Services => field ??= new ServiceProgress(call, _lines);

    private readonly InstanceLines _lines = new(call);
    private readonly BlockedInstances _blocked = new(call);
    private readonly StuckInstances _stuck = new(call.Terminal.Clock);
    private readonly HashSet<string> _reported = new(StringComparer.Ordinal);
    private Deadline _deadline = Deadline.In(call.LongTimeout);
    private int _fewestMissing = int.MaxValue;
    private Deadline? _halted;
    private Deadline? _healthyDeadline;
    private Deadline? _confirmNoticeDeadline;
    private Deadline? _workNoticeDeadline;

    /// <summary>For each component whose update needs an action from the operator, a hint that says what to do.</summary>
    public SortedDictionary<string, string> AwaitingOperator { get; } = new(StringComparer.Ordinal);

    /// <param name="versions">The expected version of each component, or 0 for any.</param>
    /// <returns>The final state of the components.</returns>
    /// <exception cref="CliException">
    /// The wait timed out, the update halted or failed, or a newer version replaced the expected one. The message states what the
    /// command was still waiting for.
    /// </exception>
    public async Task<IReadOnlyList<Component>> Run(IReadOnlyDictionary<string, long> versions)
    {
        if (versions.Count == 0)
        {
            return [];
        }

        var (found, first) = (new List<Component>(), versions.Keys.First());
        var follow = new ComponentFollow(call, [.. versions.Keys])
        {
            InterruptHint = RollsBackOnFailure
                ? null
                : $"'{Suggestion.Show.For(first)}' shows the progress, '{Suggestion.Pause.For(first)}' pauses the update",
        };
        var rollback = new FailedUpdate(call, versions);
        List<Component> failed = [];
        try
        {
            await follow.Until(async now =>
            {
                failed = rollback.FindRolledBack(now);
                found = failed.Count == 0 ? [.. versions.Select(requested => Find(now, requested.Key, requested.Value))] : [];
                return failed.Count > 0 || await IsOver([.. found.Where(ShouldRun)]);
            });
        }
        catch (CliException failure) when (failure.ExitCode == ExitCode.Failed)
        {
            _lines.Leave();
            if (await LastOutput.ShowFailure(call, found) is null)
            {
                await LastOutput.Print(call, found.Select(FindUnready).FirstOrDefault(instance => instance is not null));
            }

            var data = await rollback.DescribeDataAsync(found.Where(MayHaveFailed));
            throw CliException.Failed(string.Join(' ', data.Prepend(failure.Message)), failure.Hint).WithCode(failure.Code);
        }

        if (failed.Count > 0)
        {
            _lines.Leave();
            throw await rollback.ReportAsync(failed);
        }

        if (ByService && found is [var project])
        {
            await Services.FinishAsync(project);
        }

        return found;
    }

    /// <summary>Whether the version has failed, and the cluster is about to roll it back or to halt. Its services may stop slowly.</summary>
    private static bool IsInspected(Component component) =>
        component.Update is { State: "updating", Failed: 0, Reason.Length: > 0 };

    /// <summary>An update that only waits, for example for a dead node, gives no reason to undo anything.</summary>
    private static bool MayHaveFailed(Component component) =>
        component.Update?.State == "halted"
        || component.Instances.Any(instance =>
            instance is { Missing.Length: > 0, State: not ("healthy" or ComponentFormatter.Unknown) }
        );

    private static Instance? FindUnready(Component component) =>
        component
            .Instances.Where(instance => instance.Missing != "")
            .MaxBy(instance => (instance.State != "healthy", instance.SpecVersion));

    private static Component Find(IReadOnlyDictionary<string, Component> now, string name, long version)
    {
        if (now.GetValueOrDefault(name) is not { } found)
        {
            throw new CliException(ExitCode.NotFound, $"Project {name} was deleted before all services were healthy.");
        }

        if (version == 0 || found.Version == version)
        {
            return found;
        }

        throw new CliException(
            ExitCode.Conflict,
            $"Version {version} of {name} was replaced by version {found.Version} before all services were healthy.",
            $"'{Suggestion.Show.For(name)}' shows the current state"
        );
    }

    private bool ShouldRun(Component component)
    {
        if (component.Stopped && _reported.Add(component.Name))
        {
            Report.Note(
                call.Terminal,
                $"project {component.Name} is stopped, so nothing runs; '{Suggestion.Start.For(component.Name)}' starts it."
            );
        }

        return !component.Stopped;
    }

    private async Task<bool> IsOver(List<Component> components)
    {
        if (ByService && components is [var project])
        {
            await Services.ShowAsync(project);
        }
        else
        {
            _lines.Show(components.SelectMany(component => component.Instances));
        }

        var isUpdating = IsUpdating(components);
        var missing = components
            .Where(component => !AwaitingOperator.ContainsKey(component.Name))
            .SelectMany(component => component.Instances)
            .Where(instance => instance.Missing != "")
            .ToList();
        ThrowIfStuck(components.Exists(IsInspected) ? [] : missing);
        ReportWorking(components);
        if (missing.Count > 0 && Dependencies is not null && components is [var only])
        {
            await Dependencies.CheckAsync(only);
        }

        _healthyDeadline =
            isUpdating || missing.Count > 0
                ? null
                : _healthyDeadline ?? Deadline.In(components.Select(MinHealthyTimeOf).Append(MinHealthyTime).Max());
        if (_healthyDeadline is { IsExpired: true })
        {
            return true;
        }

        ExtendDeadline(missing);
        await (_deadline.IsExpired ? throw TimedOut(components, missing) : _blocked.Poll(components, ByService, _lines.Leave));
        ReportConfirming(missing.Count == 0);
        return false;
    }

    /// <summary>
    /// Restarts the default timeout whenever an instance becomes ready, because rolling updates are slow. Also extends it while a
    /// 'release' hook runs or a new version works, which have limits of their own. A timeout set by the user is never extended.
    /// </summary>
    private void ExtendDeadline(List<Instance> missing)
    {
        if (missing.Count < _fewestMissing || missing.Exists(instance => instance.Note is "releasing" or StuckInstances.Working))
        {
            _fewestMissing = Math.Min(_fewestMissing, missing.Count);
            _deadline = call.Timeout is null ? Deadline.In(Call.DefaultLongTimeout) : _deadline;
        }
    }

    private TimeSpan MinHealthyTimeOf(Component component) =>
        New.Contains(component.Name) && component.Instances.Any(instance => instance.State == "healthy")
            ? TimeSpan.FromMilliseconds(
                (int?)JsonNode.Parse(component.SpecJson)?["update"]?["healthy_for_ms"] ?? UpdatePolicy.Default.HealthyForMs
            )
            : TimeSpan.Zero;

    /// <summary>Returns whether an update is still in progress.</summary>
    private bool IsUpdating(List<Component> components)
    {
        var updates = components.Where(component => component.Update is not null).ToLookup(component => component.Update.State);
        if (updates["paused"].FirstOrDefault() is { } paused)
        {
            throw CliException.Failed(
                $"The change was applied, but updates of {paused.Name} are paused: {Sentence.WithPeriod(paused.Update.Detail)}"
            );
        }

        AwaitingOperator.Clear();
        updates["waiting"].ToList().ForEach(component => AwaitingOperator[component.Name] = component.Update.Detail);
        var halted = updates["halted"].FirstOrDefault()?.Update.Detail;
        var stuck = updates["halted"].Select(item => FindUnready(item)?.Id ?? item.Name).FirstOrDefault();
        _halted = halted is null ? null : _halted ?? Deadline.In(HaltGracePeriod);
        return _halted is { IsExpired: true } || updates["halted"].Any(component => component.Update.Kept)
            ? throw CliException.Failed(
                $"The change was applied, but its update is halted: {Sentence.WithPeriod(halted!)} Services that were not replaced keep running.",
                $"'{Suggestion.Explain.For(call.Project, stuck!)}' shows the reason and the project's last output; "
                    + "then apply a corrected file"
            )
            : halted is not null || updates["updating"].Concat(updates["rolling_back"]).Any();
    }

    /// <summary>
    /// Tells the user that all instances are healthy, and that the command is waiting to confirm that they stay healthy.
    /// </summary>
    private void ReportConfirming(bool isConfirming)
    {
        _confirmNoticeDeadline = isConfirming ? _confirmNoticeDeadline ?? Deadline.In(NoticeDelay) : null;
        if (!ByService && _confirmNoticeDeadline is { IsExpired: true } && _reported.Add(""))
        {
            _lines.Leave();
            Report.Note(call.Terminal, "all services are healthy; waiting to confirm that they stay healthy.");
        }
    }

    private void ReportWorking(List<Component> components)
    {
        var working = components.Find(component => component.Instances.Any(instance => instance.Note == StuckInstances.Working));
        _workNoticeDeadline = working is null ? null : _workNoticeDeadline ?? Deadline.In(WorkNoticeDelay);
        if (_workNoticeDeadline is { IsExpired: true } && _reported.Add($"{working!.Name}/{StuckInstances.Working}"))
        {
            _lines.Leave();
            Report.Note(
                call.Terminal,
                $"the new version is still computing or writing, and is not stopped. '{Suggestion.Logs.For(working.Name)} -f' shows its output."
            );
        }
    }

    /// <summary>Throws if all remaining instances have been blocked for a while and need an operator.</summary>
    private void ThrowIfStuck(List<Instance> missing)
    {
        _stuck.Update(missing);
        var areAllStuck =
            missing.Count > 0 && missing.TrueForAll(instance => _stuck.Has(instance) || _blocked.Why(instance) is not null);
        if (areAllStuck || missing.Exists(instance => _stuck.Has(instance) && CanRepair(instance)))
        {
            var retry = missing.Exists(instance => instance.State == ComponentFormatter.GaveUp)
                ? "'pryvd restart' retries it"
                : "the cluster keeps retrying";
            throw missing.Find(instance => _blocked.Why(instance) is not null) is { } blocked
                ? CliException.Failed(
                    $"{ErrorPrefix}some services are not becoming healthy: {Names(missing)}.",
                    $"the cluster keeps trying; '{Suggestion.Explain.For(call.Project, blocked.Id)}' shows what prevents a start on each node"
                )
                : CliException.Failed(
                    $"{ErrorPrefix}some services are not becoming healthy: {Names(missing)}.",
                    $"'{Suggestion.Explain.For(call.Project, missing[0].Id)}' shows the reason and the project's last output; "
                        + $"{retry}"
                );
        }
    }

    private string ErrorPrefix => RollsBackOnFailure ? "The change failed: " : $"{Done}, but ";

    private CliException TimedOut(List<Component> components, List<Instance> missing)
    {
        var when = call.Timeout is { } timeout
            ? $"after {DurationText.Format(timeout)}"
            : $"there was no progress for {DurationText.Format(Call.DefaultLongTimeout)}, and";
        var unfinished = missing.Count > 0 ? Names(missing) : $"the update of {components[0].Name} has not finished";
        return CliException.Failed(
            $"{ErrorPrefix}{when} not all services are healthy: {unfinished}.",
            "the cluster keeps trying; "
                + $"'{Suggestion.Explain.For(call.Project, missing.Count > 0 ? missing[0].Id : $"{components[0].Name}/0")}' shows what it is waiting for. Use "
                + "--timeout to wait longer, or --detach to skip waiting"
        );
    }

    private string Names(List<Instance> missing) =>
        string.Join(
            "; ",
            missing
                .Take(10)
                .Select(instance =>
                    $"{ComponentFormatter.Missing(call, instance)}{(_blocked.Why(instance) is { } why ? $": {why}" : "")}"
                )
        );
}
