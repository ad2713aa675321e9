using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>
/// Data restored from a copy may include users who were removed since. The instance gets no traffic until their data is deleted.
/// </summary>
public sealed partial class AgentCore
{
    /// <summary>The flag is also persisted, in case the daemon restarts while the instance runs.</summary>
    private void SetHasRemovedUsers(InstanceId instance, bool hasRemovedUsers)
    {
        Change(instance, runtime => runtime with { HasRemovedUsers = hasRemovedUsers, DeleteFailure = null });
        if (_memory.Accepted.GetValueOrDefault(instance) is { } accepted && accepted.HasRemovedUsers != hasRemovedUsers)
        {
            _memory = _memory with
            {
                Accepted = _memory.Accepted.SetItem(instance, accepted with { HasRemovedUsers = hasRemovedUsers }),
            };
        }
    }

    /// <summary>In an instance with several parts, the part that has the delete hook blocks traffic for all of them.</summary>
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
        if (runtime.Deleting != deleted.Run)
        {
            return;
        }

        _instances[deleted.Instance] = runtime with
        {
            Deleting = null,
            DeleteFailure = deleted.Error is null
                ? null
                : NextFailure(runtime with { StartFailure = runtime.DeleteFailure }, deleted.Error),
        };
        if (deleted.Error is { } error)
        {
            Log(true, $"{deleted.Instance} has data of removed users and will not serve until that data is deleted: {error}");
        }
        else if (runtime.Current?.Run == deleted.Run)
        {
            SetHasRemovedUsers(deleted.Instance, hasRemovedUsers: false);
        }
    }
}
