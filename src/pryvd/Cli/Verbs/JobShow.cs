using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class JobShow
{
    public static Verb Create(GlobalOptions globals)
    {
        var (id, stale) = (JobArguments.Id(), Flags.Stale());
        return new Verb("show", "Show one job: its steps, its progress, who started it and why", "pryvd job show 12")
        {
            id,
            stale,
        }.WithAction(globals, async call =>
        {
            var request = new GetJobRequest { Id = call.Value(id), Mode = call.Mode(stale) };
            var reply = await call.Read(options => call.Daemon.Jobs.GetJobAsync(request, options));
            var job = reply.Job;
            var json = JobFormatter.ToJson(job);
            json["info"] = JsonViews.Info(reply.Info);
            var table = new TextTable("JOB", $"{job.Id}")
                .Row("kind", job.Kind)
                .Row("of", string.Join(", ", job.Subjects))
                .Row("state", job is { State: "running", Message: "" } ? job.Step : JobFormatter.Status(job))
                .Row("steps", string.Join(", ", job.Steps))
                .Row("works on", job.Node.Length == 0 ? "-" : job.Node)
                .Row("started", $"{call.Output.Time(job.StartedMs)} by {Lines.ActorName(job.Actor)}")
                .Row("why", job.Cause)
                .Row("changed", call.Output.Time(job.ChangedMs));
            foreach (var (name, value) in job.Values.OrderBy(item => item.Key, StringComparer.Ordinal))
            {
                table.Row(name, value);
            }

            call.Output.Print(json, table, "");
            call.Output.Age(reply.Info);
        });
    }
}
