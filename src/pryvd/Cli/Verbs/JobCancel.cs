using System.CommandLine;
using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class JobCancel
{
    public static Verb Create(GlobalOptions globals)
    {
        var id = JobArguments.Id();
        var now = new Option<bool>("--now")
        {
            Description = "Stop the command that the job is running [default: wait for it to finish]",
        };
        return new Verb(
            "cancel",
            "Cancel a job and roll back as much as possible",
            "pryvd job cancel 12",
            "pryvd job cancel 12 --now"
        )
        {
            id,
            now,
        }.WithAction(globals, async call =>
        {
            var job = call.Value(id);
            var reply = await call.Write(
                (request, options) =>
                    call.Daemon.Jobs.CancelJobAsync(
                        new CancelJobRequest
                        {
                            RequestId = request,
                            Id = job,
                            Now = call.Value(now),
                        },
                        options
                    )
            );
            call.Output.Print(
                JsonViews.Write(reply),
                $"job {job} is being cancelled; 'pryvd job watch {job}' shows the progress."
            );
        });
    }
}
