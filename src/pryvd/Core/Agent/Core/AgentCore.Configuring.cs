using System.Collections.Immutable;
using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>Tracks the configuration of instances, and notifies running instances when it changes.</summary>
public sealed partial class AgentCore
{
    private Configuration? Configure(InstanceRuntime runtime, Assignment assignment)
    {
        var isNeeded = Configuration.IsNeededBy(assignment.Spec);
        if (isNeeded || (runtime.LastConfiguration ?? Configuration.None) != Configuration.None)
        {
            _effects.Add(new AgentEffect.Configure(assignment));
        }

        if (!isNeeded)
        {
            return Configuration.None;
        }

        return runtime.LastConfiguration == Configuration.None ? null : runtime.LastConfiguration;
    }

    private void OnConfigured(AgentEvent.Configured configured)
    {
        if (
            _instances.TryGetValue(configured.Instance, out var runtime)
            && runtime.Assignment is { } assignment
            && configured.Configuration.IsFor(assignment)
        )
        {
            if (assignment.IsStandIn && HasOtherStartSettings(runtime.LastConfiguration, configured.Configuration))
            {
                // The variable that just changed may be why the update's temporary process failed. Clear its failures so that it
                // starts again.
                runtime = runtime with { StandIn = runtime.StandIn.Retry(), StartFailure = null, Crashes = CrashHistory.Empty };
            }

            _instances[configured.Instance] = runtime with { LastConfiguration = configured.Configuration };
            RecordStableStartHash(runtime, configured.Configuration);
        }
    }

    /// <summary>Completes the hashes of a process that was started without the stable one, so that a key rotation does not restart it.</summary>
    private void RecordStableStartHash(InstanceRuntime runtime, Configuration configuration)
    {
        if (
            configuration.ContentHashes.TryGetValue(Configuration.StableStartKey, out var hash)
            && configuration.HasStartSettings(runtime.NotifiedHashes)
        )
        {
            SetNotifiedHashes(runtime.Instance, runtime.NotifiedHashes.SetItem(Configuration.StableStartKey, hash));
        }
    }

    private static bool HasOtherStartSettings(Configuration? before, Configuration now) =>
        !now.HasStartSettings(before?.ContentHashes ?? Configuration.NoHashes);

    /// <summary>Redacts the driver's messages about a process, because they may quote its command line.</summary>
    private DriverInstance Redact(DriverInstance run) =>
        run.Error.Length == 0 && run.End is not { Reason.Length: > 0 }
            ? run
            : run with
            {
                Error = Redact(run.Instance, run.Error),
                End = run.End is { } end ? end with { Reason = Redact(run.Instance, end.Reason) } : null,
            };

    private string Redact(InstanceId instance, string reason) =>
        RuntimeOf(instance) switch
        {
            _ when reason.Length == 0 => reason,
            { Assignment: { } assignment, LastConfiguration: { } configuration } => StartRequestBuilder
                .RedactorFor(assignment, _self, _assignments.Epoch, configuration)
                .Redact(reason),
            { Assignment: { } assignment } when !Configuration.IsNeededBy(assignment.Spec) => reason,
            _ => "the project's variables have not been read yet",
        };

    /// <summary>
    /// Notifies a process of configuration files that have changed since it started or was last notified. After a daemon crash, a
    /// process may be notified twice. A process that is still starting is not notified, because it may not handle signals yet.
    /// </summary>
    private void NotifyReload(InstanceRuntime runtime)
    {
        if (
            runtime
                is not {
                    Assignment: { } assignment,
                    Configuration: { ContentHashes.Count: > 0 } configuration,
                    Current: { } run,
                    ReloadingRun: null,
                    Status.State: InstanceState.Healthy or InstanceState.Unhealthy
                }
            || !runtime.IsUpToDate(run)
            || runtime.StopRequested.Contains(run.Run)
            || _stopsAtMs is not null
            // Such a stand-in mounts its owner's files, and is notified when it has become the owner.
            || PermanentStandIns.HoldsSlot(runtime)
        )
        {
            return;
        }

        var changed = assignment
            .Spec.Files.Where(file =>
                configuration.ContentHashes.GetValueOrDefault(file.Path) != runtime.NotifiedHashes.GetValueOrDefault(file.Path)
            )
            .ToList();
        if (changed.Count > 0)
        {
            _instances[runtime.Instance] = runtime with { ReloadingRun = run.Run, ReloadingIndex = _renderedIndex };
            _effects.Add(new AgentEffect.NotifyReload(run, assignment, configuration, changed));
        }
    }

    private void OnReloadNotified(AgentEvent.ReloadNotified notified)
    {
        var runtime = RuntimeOf(notified.Instance);
        if (runtime.ReloadingRun != notified.Run)
        {
            return;
        }

        var isRunning = runtime.Current?.Run == notified.Run;
        _instances[notified.Instance] = runtime with
        {
            ReloadingRun = null,
            ReloadedIndex = runtime.ReloadingIndex,
            ReloadError = isRunning ? Clip(notified.Error) : "",
        };
        if (isRunning)
        {
            SetNotifiedHashes(notified.Instance, runtime.NotifiedHashes.SetItems(notified.ContentHashes));
        }
    }

    /// <summary>Records the hashes of the configuration files that the current process has received.</summary>
    private void SetNotifiedHashes(InstanceId instance, ImmutableSortedDictionary<string, string> hashes)
    {
        Change(instance, runtime => runtime with { NotifiedHashes = hashes });
        if (_memory.Accepted.GetValueOrDefault(instance) is { } accepted && !ReferenceEquals(accepted.NotifiedHashes, hashes))
        {
            _memory = _memory with { Accepted = _memory.Accepted.SetItem(instance, accepted with { NotifiedHashes = hashes }) };
        }
    }
}
