using Pryvd.Model.Components;
using Pryvd.Model.Postgres;

namespace Pryvd.Agent.Core;

/// <summary>Starts PostgreSQL only on data of its own major version. The other services do not start during a conversion.</summary>
public sealed partial class AgentCore
{
    /// <summary>The leader must see a failure before the next attempt hides it.</summary>
    private const int ConversionRetryMs = 30_000;

    /// <summary>Services that have failed for lack of their database get this long to recover.</summary>
    private const int ConversionRecoveryMs = 60_000;

    /// <summary>Returns null if the process may start.</summary>
    private LocalStep? AwaitConversion(InstanceRuntime runtime)
    {
        var assignment = runtime.Assignment!;
        var isDatabase =
            assignment is { IsAuxiliary: false, IsScheduledPart: false, PartCopy: 1, Role: not InstanceRole.Follower }
            && PostgresImage.MajorOf(assignment.Spec) > 0;
        if (isDatabase && runtime.Conversion?.IsFor(assignment) != true)
        {
            return LocalStep.Status(InstanceState.Starting, "").With(LocalAction.Convert);
        }

        return Siblings(runtime).FirstOrDefault(IsConverting) is { } database
            ? LocalStep.Status(InstanceState.Starting, $"waits for {database.Instance.Part}")
            : null;
    }

    private void BeginConversion(InstanceRuntime runtime)
    {
        _instances[runtime.Instance] = runtime with
        {
            Conversion = new ConversionState(runtime.Assignment!, ConversionStage.Running),
        };
        _effects.Add(new AgentEffect.Convert(runtime.Assignment!, runtime.Configuration!));
    }

    private void CancelOutdatedConversion(InstanceRuntime runtime)
    {
        if (
            runtime.Conversion is { Stage: ConversionStage.Running } conversion
            && (_stopsAtMs is not null || !conversion.IsFor(runtime.Assignment))
        )
        {
            _instances[runtime.Instance] = runtime with { Conversion = conversion with { Stage = ConversionStage.Cancelling } };
            _effects.Add(new AgentEffect.CancelConversion(runtime.Instance));
        }
    }

    private void OnConverting(AgentEvent.Converting progress) =>
        Change(progress.Instance, runtime => runtime with { Conversion = runtime.Conversion! with { Detail = progress.Detail } });

    private void OnConverted(AgentEvent.Converted result)
    {
        var runtime = RuntimeOf(result.Instance);
        var conversion = runtime.Conversion!;
        runtime = runtime with { Conversion = null, ConvertedAtMs = null };
        if (conversion.Stage == ConversionStage.Cancelling || !conversion.IsFor(runtime.Assignment))
        {
            _instances[result.Instance] = runtime;
        }
        else if (result.Error is null)
        {
            // Data that has returned may have erased users, which the check of the folder finds.
            var hasChanged = conversion.Detail.Length > 0;
            _instances[result.Instance] = runtime with
            {
                Conversion = conversion with { Stage = ConversionStage.Finished },
                ConvertedAtMs = hasChanged ? _nowMs : null,
                Folder = hasChanged ? runtime.Folder with { RecheckAtMs = 0 } : runtime.Folder,
            };
        }
        else
        {
            var failure = NextFailure(runtime, Redact(result.Instance, result.Error));
            _instances[result.Instance] = runtime with
            {
                StartFailure = failure with { RetryAtMs = _nowMs + ConversionRetryMs, ReasonCode = StatusReason.GivenUp },
            };
            Log(true, $"{result.Instance}: {failure.Reason}");
        }
    }

    private static bool IsConverting(InstanceRuntime part) => part is { IsConverting: true, Conversion.Detail.Length: > 0 };

    /// <summary>Whether the instance is unhealthy only because of a conversion, so that its update must not fail.</summary>
    private bool AwaitsConversion(InstanceId instance)
    {
        var parts = _parts[instance].Where(_instances.ContainsKey).Select(RuntimeOf).ToList();
        return parts.Exists(IsConverting)
            || (
                parts.Exists(part => _nowMs < part.ConvertedAtMs + ConversionRecoveryMs)
                && parts.Exists(part => part.Status?.State is InstanceState.CrashLoop or InstanceState.Unhealthy)
            );
    }
}
