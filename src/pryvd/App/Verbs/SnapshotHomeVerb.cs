using System.CommandLine;
using System.Runtime.Versioning;
using Pryvd.Agent.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Cli.Parsing;
using Pryvd.Model.Components;
using Pryvd.Operations.Work;

namespace Pryvd.Cli.Verbs;

/// <summary>
/// The command for the helper process that a node starts to copy a running instance's data when the component is cloned.
/// </summary>
[SupportedOSPlatform("linux")]
internal static class SnapshotHomeVerb
{
    public static Verb Create(GlobalOptions globals)
    {
        var data = new Argument<string>("DIR") { Description = "The data folder of the node" };
        var instance = ComponentArguments.Instance();
        var target = new Argument<string>("PATH") { Description = "The folder for the copy" };
        var pauseMs = new Argument<int>("MILLISECONDS") { Description = "How long the instance may be paused" };
        var manifest = new Argument<string?>("MANIFEST")
        {
            Description = "A file that describes the copy, so that a later run copies only the changes",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var verb = new Verb(
            HomeSnapshot.Verb,
            "Copy the data of a running instance (used internally by the daemon)",
            $"pryvd {HomeSnapshot.Verb} /var/lib/pryvd core/0 /var/lib/pryvd/homes/core/0.moving-7 1000"
        )
        {
            data,
            instance,
            target,
            pauseMs,
            manifest,
        };
        verb.Hidden = true;
        return verb.WithAction(globals, async call =>
        {
            if (!InstanceId.TryParse(call.Value(instance), out var id))
            {
                throw CliException.Usage("The instance must be written as COMPONENT/NUMBER.");
            }

            try
            {
                var pauseLimit = TimeSpan.FromMilliseconds(call.Value(pauseMs));
                var snapshot = new HomeSnapshot(new AgentPaths(call.Value(data)), id, pauseLimit)
                {
                    ManifestPath = call.Optional(manifest),
                };
                await snapshot.TakeAsync(call.Value(target), call.Stop);
                return ExitCode.Done;
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or DriverException)
            {
                await call.Terminal.Error.WriteLineAsync(failure.Message);
                return ExitCode.Failed;
            }
        });
    }
}
