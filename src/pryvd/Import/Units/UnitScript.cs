namespace Pryvd.Specs.Units;

/// <summary>
/// Builds the command that replaces a systemd unit in the component file. If a one-shot unit has several commands, they are
/// combined into a script.
/// </summary>
/// <param name="isJob">Whether the unit runs to completion.</param>
/// <param name="variables">The variables that the commands may reference.</param>
internal sealed class UnitScript(UnitSettings unit, bool isJob, UnitVariables variables)
{
    private const string Start = "ExecStart";

    /// <summary>Returns the command, or an empty list if the unit starts nothing.</summary>
    /// <param name="user">The user that the unit runs as; null for root.</param>
    public IReadOnlyList<string> Command(string? user)
    {
        var main = CommandsOf(Start, user);
        if (main.Count == 0)
        {
            return [];
        }

        if (!isJob)
        {
            if (main.Count > 1)
            {
                unit.AddNote(
                    Start,
                    "this key may appear only once in a service, so systemd rejects this unit. The component uses the "
                        + "last command"
                );
            }

            return main[^1].ToArguments(variables);
        }

        var all = CommandsOf("ExecStartPre", user).Concat(main).Concat(CommandsOf("ExecStartPost", user)).ToList();
        return all is [{ MayFail: false } only]
            ? only.ToArguments(variables)
            : ["/bin/sh", "-c", string.Join('\n', all.Select(command => command.ToScriptStep(variables)).Prepend("set -e"))];
    }

    private IReadOnlyList<ExecCommand> CommandsOf(string key, string? user)
    {
        var commands = unit.Take(key)
            .Select(setting => (Setting: setting, Programs: ExecCommand.Parse(unit, setting).ToList()))
            .ToList();
        if (
            user is not null
            && commands.Find(item => item.Programs.Exists(command => command.IsPrivileged)).Setting is { } privileged
        )
        {
            unit.AddNote(
                privileged,
                $"the command ran as root under systemd, but runs as '{user}' in pryvd. Run it manually once on each "
                    + "node, or make it a separate component"
            );
        }

        return [.. commands.SelectMany(item => item.Programs)];
    }
}
