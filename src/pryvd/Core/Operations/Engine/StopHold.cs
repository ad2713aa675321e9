using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;

namespace Pryvd.Operations;

/// <summary>The purpose for which an instance would be stopped.</summary>
internal enum StopKind
{
    Update,
    Restart,
    Move,

    /// <summary>A switchover, or the reboot of the instance's machine.</summary>
    Interruption,
}

/// <summary>The reason why an instance must not be stopped now.</summary>
/// <param name="NeedsOperator">Whether the cause stays until a person repairs it.</param>
/// <param name="ByTime">Whether only time has to pass.</param>
internal sealed record StopHold(string Reason, bool NeedsOperator = false, bool ByTime = false)
{
    /// <summary>Adds the command that lets an update or a restart continue.</summary>
    public StopHold WithHint(Component component) =>
        NeedsOperator
            ? this with
            {
                Reason =
                    $"{Clip.AtWord(Reason, 250).TrimEnd('.')}; '{Suggestion.Resume.For(component.Spec.ProjectName)} --force' continues anyway",
            }
            : this;
}
