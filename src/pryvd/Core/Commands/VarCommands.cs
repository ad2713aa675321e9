using Pryv.Internal.V1;
using Pryvd.Model;

namespace Pryvd.Commands;

/// <summary>Sets and deletes variables.</summary>
internal static class VarCommands
{
    public static CommandReply Apply(StateTransaction transaction, SetVars command) =>
        command.Writes.Count == 0
            ? Reply.Invalid("there is no variable to set; give at least one KEY=VALUE")
            : VarWrites.Check(transaction, command.Writes) ?? VarWrites.Apply(transaction, command.Writes);

    public static CommandReply Apply(StateTransaction transaction, DeleteVars command)
    {
        if (command.Deletes.Count is 0 or > Limits.WritesInCommand)
        {
            return Reply.Invalid(
                $"a command must delete from 1 to {Limits.WritesInCommand} variables, not {command.Deletes.Count}"
            );
        }

        var versions = new List<long>(command.Deletes.Count);
        var touchesSettings = false;
        foreach (var delete in command.Deletes)
        {
            if (Delete(transaction, delete, out var name, out var deletedVersion) is { } rejection)
            {
                return rejection;
            }

            versions.Add(deletedVersion);
            touchesSettings |= VarWrites.IsSetting(name);
        }

        return VarWrites.CheckResultingState(transaction, touchesSettings) ?? Reply.Ok(versions);
    }

    private static CommandReply? Delete(StateTransaction transaction, VarDelete delete, out VarName name, out long version)
    {
        version = 0;
        if (VarWrites.CheckName(delete.Scope, delete.Key, out name) is { } badName)
        {
            return badName;
        }

        if (delete.HasIfVersion && VarWrites.CheckVersion(transaction, name, delete.IfVersion) is { } conflict)
        {
            return conflict;
        }

        if (transaction.State.Vars.Find(name) is null)
        {
            return Reply.NotFound($"there is no variable {name.Key} in scope {name.Scope}; 'pryvd var list' lists the variables");
        }

        version = VarWrites.Delete(transaction, name);
        return null;
    }
}
