using System.Text.Json.Nodes;
using Pryv.V1;

namespace Pryvd.Cli.Formatting;

internal static class JobFormatter
{
    public static bool IsOpen(Job job) => job.State is "running" or "waiting" or "halted" or "cancelling";

    /// <summary>Formats the job's outcome or what it is doing. Only a job that needs an operator names its step.</summary>
    public static string Status(Job job)
    {
        if (job is { State: "running", Message.Length: > 0 })
        {
            return job.Message;
        }

        var status = job.State switch
        {
            "running" => job.State,
            _ when IsOpen(job) => $"{job.State} at {job.Step}",
            _ => job.State,
        };
        return job.Message.Length > 0 ? $"{status}: {job.Message}" : status;
    }

    public static JsonObject ToJson(Job job) =>
        new()
        {
            ["id"] = job.Id,
            ["kind"] = job.Kind,
            ["subjects"] = JsonText.Array(job.Subjects, subject => JsonValue.Create(subject)),
            ["state"] = job.State,
            ["step"] = job.Step,
            ["steps"] = JsonText.Array(job.Steps, step => JsonValue.Create(step)),
            ["message"] = JsonText.OrNull(job.Message),
            ["node"] = JsonText.OrNull(job.Node),
            ["actor"] = JsonText.OrNull(job.Actor),
            ["cause"] = JsonText.OrNull(job.Cause),
            ["started"] = Times.Rfc3339(job.StartedMs),
            ["changed"] = Times.Rfc3339(job.ChangedMs),
            ["values"] = JsonText.Map(job.Values),
        };
}
