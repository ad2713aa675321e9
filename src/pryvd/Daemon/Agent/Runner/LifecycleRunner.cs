using Microsoft.Extensions.Logging;
using Pryvd.Agent.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Runner;

/// <summary>Runs a container's 'post_start' and 'pre_stop' commands. A failure ends the list, but not the start or the stop.</summary>
internal sealed class LifecycleRunner(AgentContext context)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    public Task AfterStartAsync(AgentEffect.Start start, CancellationToken cancel) =>
        start.PostStart is { } assignment
            ? RunAsync(
                assignment,
                LifecycleCommand.PostStart,
                assignment.Spec.PostStart,
                (start.Request.Instance, start.Request.Run),
                cancel
            )
            : Task.CompletedTask;

    public Task BeforeStopAsync(AgentEffect.Stop stop, CancellationToken cancel) =>
        stop.PreStop is { } assignment
            ? RunAsync(assignment, LifecycleCommand.PreStop, assignment.Spec.PreStop, (stop.Instance, stop.Run), cancel)
            : Task.CompletedTask;

    private async Task RunAsync(
        Assignment assignment,
        string name,
        IReadOnlyList<LifecycleCommand> steps,
        (InstanceId Instance, long Run) container,
        CancellationToken cancel
    )
    {
        string? error = null;
        try
        {
            // A container that is stopped while it starts has nothing to save.
            var run = await FindAsync(container, cancel);
            while (run is { IsStarting: true } && name == LifecycleCommand.PostStart)
            {
                await Task.Delay(PollInterval, context.Session.Clock, cancel);
                run = await FindAsync(container, cancel);
            }

            for (var i = 0; run is { IsStarting: false } && i < steps.Count && error is null; i++)
            {
                var prepared = await context.Hooks.PrepareAsync(
                    AsHook(assignment, name, steps[i]),
                    name,
                    HookRunner.NoVariables,
                    cancel,
                    container
                );
                error = (
                    await HookRunner.RunAsync(name, prepared with { User = steps[i].User }, readsOutput: false, cancel)
                ).Error;
            }
        }
        catch (Exception failure) when (failure is DriverException or IOException or GuardLostException)
        {
            error = $"hook {name} could not be run: {failure.Message}";
        }

        if (error is not null)
        {
            context.Session.Context.Logger.LogWarning("{Instance}: {Reason}", assignment.Instance, error);
        }
    }

    private async Task<DriverInstance?> FindAsync((InstanceId Instance, long Run) container, CancellationToken cancel) =>
        (await context.Driver.ListAsync(cancel)).FirstOrDefault(run => (run.Instance, run.Run) == container && run.End is null);

    private static Assignment AsHook(Assignment assignment, string name, LifecycleCommand step)
    {
        var spec = assignment.Spec;
        var hook = new HookSpec(step.Command, Math.Max(HookSpec.DefaultTimeoutMs, spec.Stop.GraceMs));
        return assignment with
        {
            Spec = spec with
            {
                Hooks = new Dictionary<string, HookSpec> { [name] = hook },
                Environment = step.Environment.UnionBy(spec.Environment, variable => variable.Key).ToDictionary(),
            },
        };
    }
}
