using System.CommandLine;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;
using static Pryvd.Cli.Compose.ComposeNoun;

namespace Pryvd.Cli.Compose;

/// <summary>The commands that get output and files from services.</summary>
internal static class ComposeOutput
{
    private static readonly TimeSpan ExitPollInterval = TimeSpan.FromSeconds(2);

    public static Verb Logs(ComposeNoun noun)
    {
        var services = Services();
        var follow = Flag("--follow", "Keep printing new output until Ctrl-C", "-f");
        var times = Flag("--timestamps", "Begin each line with its time", "-t");
        var tail = Text("--tail", "N", "Start with the last N lines of each container [default: all]", "-n");
        var since = Text("--since", "TIME", "Only output since this time, or for this duration");
        var until = Text("--until", "TIME", "Only output before this time");
        var bare = Flag("--no-log-prefix", "Do not begin each line with the name of its container");
        var verb = new Verb("logs", "Print the output of services", "pryvd compose logs -f web")
        {
            services,
            follow,
            times,
            tail,
            since,
            until,
            bare,
            Flag("--no-color", "Use no colours, which is the default"),
        };
        return noun.With(verb, async (call, project) =>
        {
            var named = call.Optional(services) ?? [];
            var selected = project.Select(named);
            if (await project.Services.FindAsync() is not { Component: var component })
            {
                return ExitCode.Done;
            }

            // For 'pryvd logs', a tail of 0 means all lines.
            var (count, start) = call.Value(tail) switch
            {
                null or "all" => ("0", call.Value(since)),
                "0" => ("1", "1ms"),
                var lines => (lines, call.Value(since)),
            };
            (string Name, string? Value)[] values = [("--tail", count), ("--since", start), ("--until", call.Value(until))];
            var options = values
                .Where(item => item.Value is not null)
                .Select(item => $"{item.Name}={item.Value}")
                .Concat(new[] { follow, times }.Where(call.Value).Select(flag => flag.Name));
            var containers = ProjectServices.ContainersOf(component, selected).Select(item => item.Container.Id);
            var targets = (call.Value(bare), named) switch
            {
                (true, _) => containers,
                (_, []) => [project.Name],
                _ => containers.Select(id => $"{project.Name}/{id.Split('/')[^1]}").Distinct(),
            };
            var commands = targets.Select(target => (string[])["logs", target, .. options]).ToList();
            return call.Value(follow)
                ? (await Task.WhenAll(commands.Select(command => noun.ForwardAsync(call, command)))).DefaultIfEmpty().Max()
                : await noun.ForwardEachAsync(call, commands);
        });
    }

    public static Verb Copy(ComposeNoun noun)
    {
        var source = new Argument<string>("SOURCE") { Description = "A local path, or SERVICE:PATH" };
        var destination = new Argument<string>("DESTINATION") { Description = "SERVICE:PATH, or a local path" };
        var verb = new Verb("cp", "Copy files and folders to or from a service", "pryvd compose cp web:/app/uploads ./uploads")
        {
            source,
            destination,
        };
        return noun.With(verb, (call, project) =>
        {
            string Qualify(string text) =>
                Verbs.CpVerb.Parse(text) is ({ } service, var path)
                    ? $"{project.Name}/{project.Select(service)[0]}:{path}"
                    : text;
            return noun.ForwardAsync(call, "cp", Qualify(call.Value(source)), Qualify(call.Value(destination)));
        });
    }

    /// <summary>Prints the output of services until all of them have exited, as 'docker compose up' does.</summary>
    public static async Task<int> FollowUntilExitAsync(ComposeNoun noun, LocalProject project, IReadOnlyList<string> services)
    {
        var call = project.Call;
        using var end = CancellationTokenSource.CreateLinkedTokenSource(call.Stop);
        var following = Task.WhenAll(
            services.Select(service => noun.ForwardAsync(call, ["logs", "--follow", $"{project.Name}/{service}"], end.Token))
        );
        try
        {
            for (var isRunning = true; isRunning && !following.IsCompleted; )
            {
                isRunning =
                    await project.Services.FindAsync() is { } now
                    && ProjectServices
                        .ContainersOf(now.Component, services)
                        .Any(item => item.Container.State != "stopped" && !ProjectServices.HasExited(item.Container));

                // After the exit, this leaves time for the last lines.
                await Task.Delay(ExitPollInterval, call.Terminal.Clock, call.Stop);
            }

            return following.IsCompleted ? (await following).Max() : ExitCode.Done;
        }
        finally
        {
            await end.CancelAsync();
            await following;
        }
    }
}
