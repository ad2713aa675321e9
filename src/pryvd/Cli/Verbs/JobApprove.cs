using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class JobApprove
{
    public static Verb Create(GlobalOptions globals)
    {
        var id = JobArguments.Id();
        return new Verb("approve", "Resume a job that is waiting for approval; a failed step is retried", "pryvd job approve 12")
        {
            id,
        }.WithAction(globals, async call =>
        {
            var job = call.Value(id);
            var reply = await call.Write(
                (request, options) =>
                    call.Daemon.Jobs.ApproveJobAsync(new ApproveJobRequest { RequestId = request, Id = job }, options)
            );
            call.Output.Print(JsonViews.Write(reply), $"job {job} continues; 'pryvd job watch {job}' shows the progress.");
        });
    }
}
