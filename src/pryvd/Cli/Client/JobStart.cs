using System.CommandLine;
using Pryv.V1;
using Pryvd.Cli.Formatting;

namespace Pryvd.Cli.Client;

/// <summary>Follows a job that a request has just started, or only prints its id.</summary>
internal static class JobStart
{
    public static Option<bool> Detach() =>
        new("--detach") { Description = "Do not wait for the job; it continues in the background" };

    /// <param name="reply">The reply to the request that started the job. Its version field contains the job id.</param>
    /// <param name="detach">Whether to return immediately.</param>
    /// <param name="until">The job step at which the CLI stops showing progress, or null to wait until the job ends.</param>
    public static async Task<int> FollowAsync(Call call, WriteReply reply, bool detach, string description, string? until = null)
    {
        var job = reply.Versions[0];
        if (!detach)
        {
            return await new JobFollow(call, job) { Until = until }.RunToEnd();
        }

        var json = JsonViews.Write(reply);
        json["job"] = job;
        call.Output.Print(
            json,
            $"job {job} {description}; 'pryvd job watch {job}' follows it, 'pryvd job cancel {job}' cancels it."
        );
        return ExitCode.Done;
    }
}
