using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>
/// Data restored from a copy may include users who were removed since. The instance gets no traffic until their data is deleted.
/// </summary>
public sealed partial class AgentCore
{
    /// <summary>The flag is also persisted, in case the daemon restarts while the instance runs.</summary>
    private void NoteFormerUsers(InstanceId instance, bool areThere)
    {
        Change(instance, facts => facts with { HasFormerUsers = areThere, DeleteTrouble = null });
        if (_memory.Obeyed.GetValueOrDefault(instance) is { } obeyed && obeyed.HasFormerUsers != areThere)
        {
            _memory = _memory with { Obeyed = _memory.Obeyed.SetItem(instance, obeyed with { HasFormerUsers = areThere }) };
        }
    }

    /// <summary>In an instance with several parts, the part that has the delete hook blocks traffic for all of them.</summary>
    private void OnFormerUsersFound(InstanceId instance)
    {
        foreach (var held in _instances.Values.Where(facts => facts.Instance.Whole == instance && facts.Order?.Spec.Hooks.ContainsKey(HookNames.Delete) == true).ToList())
        {
            NoteFormerUsers(held.Instance, areThere: true);
        }
    }

    private void OnFormerUsersDeleted(AgentEvent.FormerUsersDeleted deleted)
    {
        var facts = Facts(deleted.Instance);
        if (facts.Deleting != deleted.Run)
        {
            return;
        }

        _instances[deleted.Instance] = facts with { Deleting = null, DeleteTrouble = deleted.Problem is null ? null : Later(facts with { Trouble = facts.DeleteTrouble }, deleted.Problem) };
        if (deleted.Problem is { } problem)
        {
            Say(true, $"{deleted.Instance} has data of removed users and will not serve until that data is deleted: {problem}");
        }
        else if (facts.Current?.Run == deleted.Run)
        {
            NoteFormerUsers(deleted.Instance, areThere: false);
        }
    }
}
