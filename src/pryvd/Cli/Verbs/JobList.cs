using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class JobList
{
    public static Verb Create(GlobalOptions globals)
    {
        var stale = Flags.Stale();
        return new Verb("list", "List running and recently finished jobs, newest first", "pryvd job list") { stale }.WithAction(
            globals,
            async call =>
            {
                var request = new ListJobsRequest { Mode = call.Mode(stale) };
                var reply = await call.Read(options => call.Daemon.Jobs.ListJobsAsync(request, options));
                var table = new TextTable("JOB", "KIND", "OF", "STATE", "STEP", "STARTED", "BY", "MESSAGE");
                foreach (var job in reply.Jobs)
                {
                    table.Row(
                        $"{job.Id}",
                        job.Kind,
                        Lines.Names(job.Subjects),
                        job.State,
                        job.Step,
                        call.Output.Time(job.StartedMs),
                        Lines.ActorName(job.Actor),
                        job.Message
                    );
                }

                call.Output.Print(
                    new JsonObject
                    {
                        ["jobs"] = JsonText.Array(reply.Jobs, JobFormatter.ToJson),
                        ["info"] = JsonViews.Info(reply.Info),
                    },
                    table,
                    "there are no jobs."
                );
                call.Output.Age(reply.Info);
            }
        );
    }
}
