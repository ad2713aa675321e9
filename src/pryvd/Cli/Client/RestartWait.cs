using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Messages;

namespace Pryvd.Cli.Client;

/// <summary>Shows the progress of a rolling restart until all instances have restarted and are healthy.</summary>
internal sealed class RestartWait(Call call, string name)
{
    /// <summary>
    /// How long a failed state must last before it is reported. At first, the state may still describe the process from before
    /// the restart.
    /// </summary>
    private static readonly TimeSpan FailureGracePeriod = TimeSpan.FromSeconds(2);

    /// <summary>The single instance to wait for, or null for all.</summary>
    public string? Only { get; init; }

    /// <summary>Whether further instances wait for the one that restarts.</summary>
    public bool IsRolling { get; init; } = true;

    private readonly InstanceLines _lines = new(call);
    private (Deadline End, string Detail) _step;
    private Deadline? _failureDeadline;

    /// <returns>The final state of the component.</returns>
    /// <exception cref="CliException">An instance did not become healthy, the restart was paused, or the wait timed
    /// out.</exception>
    public async Task<Component> Run()
    {
        Component? found = null;
        _step = (Deadline.In(call.LongTimeout), "");
        await new ComponentFollow(call, name) { InterruptHint = $"'{Suggestion.Pause.For(name)}' pauses it" }.Until(now =>
            Task.FromResult(
                IsOver(
                    found = now.GetValueOrDefault(name)
                        ?? throw new CliException(ExitCode.NotFound, $"Project {name} was deleted.")
                )
            )
        );
        return found!;
    }

    private bool IsOver(Component now)
    {
        if (now.Stopped)
        {
            throw new CliException(
                ExitCode.Conflict,
                $"{name} was stopped in the meantime.",
                $"'{Suggestion.Start.For(name)}' starts it"
            );
        }

        // When only one instance is restarted, show its progress only on a terminal. In piped output the final result line is
        // enough.
        if (Only is null || call.Terminal.OutIsTerminal)
        {
            _lines.Show(now.Instances.Where(IsSelected));
        }

        var (state, detail) = (now.Update?.State ?? "", now.Update?.Detail ?? "");
        if (state == "paused")
        {
            throw CliException.Failed($"The restart of {name} is paused: {Sentence.WithPeriod(detail)}");
        }

        var missing = now
            .Instances.Where(instance => IsSelected(instance) && ComponentFormatter.Runs(instance) && instance.Missing != "")
            .MaxBy(ComponentFormatter.NeedsOperator);
        var isUnreachable = now.Instances.Any(instance => instance is { State: ComponentFormatter.Unknown, Missing: not "" });
        var isSwitchingOver = Only is null && now.Instances.Any(instance => instance is { Role: "primary", Wanted: false });
        if (
            missing is null
            && !isSwitchingOver
            && (
                Only is not null
                || state is not ("restarting" or "updating" or "halted")
                || (state == "updating" && isUnreachable)
            )
        )
        {
            return true;
        }

        // Restart the timeout whenever the rolling restart makes progress, because the timeout applies to each instance
        // separately.
        _step = detail == _step.Detail ? _step : (Deadline.In(call.LongTimeout), detail);
        _failureDeadline =
            state == "halted" || (missing is { Outdated: false } && ComponentFormatter.NeedsOperator(missing))
                ? _failureDeadline ?? Deadline.In(FailureGracePeriod)
                : null;
        return !_step.End.IsExpired && _failureDeadline is not { IsExpired: true } ? false : throw Halted(now, missing);
    }

    private bool IsSelected(Instance instance) => Only is null || instance.Id == Only;

    private CliException Halted(Component now, Instance? missing)
    {
        var what = missing is null
            ? now.Update?.Detail ?? "the project's state is unknown"
            : ComponentFormatter.Missing(call, missing);
        var elapsed = _step.End.IsExpired ? $"after {DurationText.Format(call.LongTimeout)} " : "";
        if (!IsRolling)
        {
            return CliException.Failed(
                $"{name} was restarted, but {elapsed}{what}.",
                $"'{Suggestion.Explain.For(call.Project, missing?.Id ?? name)}' shows why"
            );
        }

        var progress = now.Update is { State: "restarting" } update ? $" {Sentence.WithPeriod(update.Detail)}" : "";
        return CliException.Failed(
            $"The restart of {name} is halted, because {elapsed}{what}.{progress}",
            $"'{Suggestion.Explain.For(call.Project, missing?.Id ?? name)}' shows why. The others restart when this one is "
                + $"healthy. To pause the restart, run '{Suggestion.Pause.For(name)}'"
        );
    }
}
