using System.CommandLine;
using Pryvd.Cli.Calling;

namespace Pryvd.Cli.Parsing;

/// <summary>A command with usage examples. Its action is a function from a <see cref="Call"/> to an exit code.</summary>
internal sealed class Verb(string name, string description, params string[] examples) : Command(name, description)
{
    public IReadOnlyList<string> Examples { get; } = examples;

    /// <summary>Whether this is a placeholder that only reports that the verb needs Linux.</summary>
    public bool IsElsewhere { get; private init; }

    /// <summary>Creates a placeholder for a verb that needs a local daemon, on platforms that cannot run one.</summary>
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
