using System.CommandLine;
using System.Runtime.Versioning;
using Pryvd.Agent.Drivers;
using Pryvd.Cli.Parsing;
using Pryvd.Guard;

namespace Pryvd.Cli.Verbs;

/// <summary>
/// Defines the 'guard' command, which runs the process that supervises the instances. This definition is used only for help and
/// usage errors, because a valid 'guard' command line is handled at program start, before the parser is built.
/// </summary>
[SupportedOSPlatform("linux")]
internal static class GuardVerb
{
    public static Verb Create(GlobalOptions globals)
    {
        var folder = new Option<string>(GuardOptions.DataDirFlag)
        {
            Description = "Data folder of the daemon",
            HelpName = "PATH",
            DefaultValueFactory = _ => GuardOptions.DefaultDataDir,
        };
        var detach = new Option<bool>(GuardOptions.DetachFlag)
        {
            Description = "Run in a new session, print 'ready' and close the standard streams",
        };
        var end = new Option<bool>("--end")
        {
            Description = "Stop all instances that the guard process of this data folder supervises, then stop the guard",
        };
        return new Verb(
            "guard",
            "Run the guard process, which supervises this node's instances. It keeps running when the daemon restarts. "
                + "The daemon starts it automatically. --socket sets the guard's own socket",
            "pryvd guard --data-dir /var/lib/pryvd"
        )
        {
            folder,
            detach,
            end,
        }.WithAction(globals, async call =>
        {
            if (!call.Value(end))
            {
                return call.EntryPoints!.Guard(
                    new GuardOptions(call.Value(folder)!, call.Value(globals.Socket), call.Value(detach))
                );
            }

            return await GuardShutdown.RunAsync(call.Value(folder)!) is { } error
                ? throw CliException.Failed("The guard process could not be stopped.", error)
                : ExitCode.Done;
        });
    }
}
