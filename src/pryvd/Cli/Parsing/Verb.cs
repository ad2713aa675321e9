using System.CommandLine;
using Pryvd.Cli.Client;
using Pryvd.Cli.Contexts;
using Pryvd.Cli.Recovery;

namespace Pryvd.Cli.Parsing;

/// <summary>A command with usage examples. Its action is a function from a <see cref="Call"/> to an exit code.</summary>
internal sealed class Verb(string name, string description, params string[] examples) : Command(name, description)
{
    public IReadOnlyList<string> Examples { get; set; } = examples;

    /// <summary>The action, for a command that wraps it.</summary>
    public Func<Call, Task<int>>? Run { get; private set; }

    /// <summary>Replaces the parser's usage line, which always shows the options last.</summary>
    public string? Usage { get; private set; }

    /// <summary>Whether this command is a placeholder that only reports that Linux is required.</summary>
    public bool IsLinuxOnly { get; private init; }

    /// <summary>
    /// Creates a placeholder for a command that needs a local daemon. The placeholder is used on platforms that cannot run the
    /// daemon.
    /// </summary>
    public static Verb LinuxOnly(string name) => new(name, "Only on Linux") { Hidden = true, IsLinuxOnly = true };

    public Verb WithUsage(string usage)
    {
        Usage = usage;
        return this;
    }

    public Verb WithAction(GlobalOptions globals, Func<Call, Task> action) => WithAction(globals, async call =>
        {
            await action(call);
            return ExitCode.Done;
        });

    public Verb WithAction(GlobalOptions globals, Func<Call, Task<int>> action)
    {
        Run = action;
        SetAction(
            async (parsed, stop) =>
            {
                using var call = new Call(globals, parsed, stop);
                try
                {
                    return await RunAsync(call, parsed, action);
                }
                catch (Exception e)
                {
                    return Report.Failure(call.Terminal, await call.Explain(e), call.WantsJsonErrors);
                }
            }
        );
        return this;
    }

    private static async Task<int> RunAsync(Call call, ParseResult parsed, Func<Call, Task<int>> action)
    {
        try
        {
            return await action(call);
        }
        catch (RunOnNodeException remote)
        {
            return await CommandOnNode.RunAsync(call, parsed, remote.Node);
        }
        finally
        {
            if (call.AffectsRecoveryFile)
            {
                await RecoveryFileUpdate.AfterChangeAsync(call);
            }
        }
    }
}
