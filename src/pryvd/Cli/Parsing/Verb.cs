using System.CommandLine;
using Pryvd.Cli.Calling;

namespace Pryvd.Cli.Parsing;

/// <summary>A command with examples. One function from a call to an exit code does its work.</summary>
internal sealed class Verb(string name, string description, params string[] examples) : Command(name, description)
{
    public IReadOnlyList<string> Examples { get; } = examples;

    /// <summary>Whether it only says that it needs Linux.</summary>
    public bool IsElsewhere { get; private init; }

    /// <summary>Takes the place of a verb that works on the daemon's own machine, where there can be none.</summary>
    public static Verb Elsewhere(string name) => new(name, "Only on Linux") { Hidden = true, IsElsewhere = true };

    public Verb Does(Kit kit, Func<Call, Task> action) => Does(kit, async call =>
    {
        await action(call);
        return ExitCode.Done;
    });

    public Verb Does(Kit kit, Func<Call, Task<int>> action)
    {
        SetAction(async (parsed, stop) =>
        {
            using var call = new Call(kit, parsed, stop);
            try
            {
                return await action(call);
            }
            catch (Exception e)
            {
                return Report.Failure(kit.Terminal, await call.Explain(e), call.WantsJsonErrors);
            }
        });
        return this;
    }
}
