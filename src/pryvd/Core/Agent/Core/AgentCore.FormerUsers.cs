using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>
/// Deletes the data of removed users, which can come back when an instance is restored from an older copy. The instance gets no
/// traffic until this is done.
/// </summary>
public sealed partial class AgentCore
{
    /// <summary>
    /// Records whether the instance holds data of removed users. The flag is persisted so that it survives a daemon restart.
    /// </summary>
    private void SetHasRemovedUsers(InstanceId instance, bool hasRemovedUsers)
    {
        Change(instance, runtime => runtime with { DeleteHook = runtime.DeleteHook.Reset(hasRemovedUsers) });
        if (_memory.Accepted.GetValueOrDefault(instance) is { } accepted && accepted.HasRemovedUsers != hasRemovedUsers)
        {
            _memory = _memory with
            {
                Accepted = _memory.Accepted.SetItem(instance, accepted with { HasRemovedUsers = hasRemovedUsers }),
            };
        }
    }

    /// <summary>
    /// Called when an instance still has data of removed users. Each of its programs that has a 'delete' hook is flagged to run
    /// that hook. The instance receives no traffic until all of them have deleted the data.
    /// </summary>
    private void OnRemovedUsersFound(InstanceId instance)
    {
        foreach (
            var part in _instances
                .Values.Where(runtime =>
                    runtime.Instance.Parent == instance && runtime.Assignment?.Spec.Hooks.ContainsKey(HookNames.Delete) == true
                )
                .ToList()
        )
        {
            SetHasRemovedUsers(part.Instance, hasRemovedUsers: true);
        }
    }

    private void OnRemovedUsersDeleted(AgentEvent.RemovedUsersDeleted deleted)
    {
        var runtime = RuntimeOf(deleted.Instance);
        if (runtime.DeleteHook.Run != deleted.Run)
        {
            return;
        }

        var failure = deleted.Error is null
            ? null
            : NextFailure(runtime with { StartFailure = runtime.DeleteHook.Failure }, deleted.Error);
        _instances[deleted.Instance] = runtime with { DeleteHook = runtime.DeleteHook.Ended(failure) };
        if (deleted.Error is { } error)
        {
            Log(
                true,
                $"{deleted.Instance} contains data of removed users and will not serve requests until that data is deleted: {error}"
            );
        }
        else if (runtime.Current?.Run == deleted.Run)
        {
            SetHasRemovedUsers(deleted.Instance, hasRemovedUsers: false);
        }
    }
}
