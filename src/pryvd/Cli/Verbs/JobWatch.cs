using System.CommandLine;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class JobWatch
{
    public static Verb Create(GlobalOptions globals)
    {
        var id = JobArguments.Id();
        var node = new Option<string>("--node")
        {
            Description = "Print only the output of the job's command on this node, then exit",
            HelpName = "NODE",
        };
        return new Verb(
            "watch",
            "Follow a job and the output of its commands until it finishes (exit 0: done, 1: anything else) or halts. Ctrl-C stops the watch, not the job",
            "pryvd job watch 12",
            "pryvd job watch 12 --node n2"
        )
        {
            id,
            node,
        }.WithAction(globals, async call =>
        {
            var follow = new JobFollow(call, call.Value(id));
            if (call.Value(node) is not { } only)
            {
                return await follow.RunToEnd();
            }

            await follow.Output(only);
            return ExitCode.Done;
        });
    }
}
