using System.CommandLine;
using System.Text.Json.Nodes;
using Pryv.V1;

namespace Pryvd.Cli.Client;

/// <summary>
/// Creates a clone of a component, or tests an update on a temporary clone (a rehearsal). Before doing so, tells the user what
/// the clone will be able to reach over the network.
/// </summary>
internal sealed class CloneFlow(Call call, bool yes)
{
    private const string Danger = "can send mail, and can reach production with the original's passwords";

    public static Option<bool> NoIsolation() =>
        new("--no-isolation") { Description = "Let the clone open connections and write outside its folders, like the original" };

    /// <summary>
    /// Validates the request to create a clone. If the clone cannot be isolated, asks the user whether it may run without
    /// isolation.
    /// </summary>
    /// <returns>The name of the clone.</returns>
    /// <exception cref="CliException">The user did not agree.</exception>
    public async Task<string> PlanAsync(CreateCloneRequest request)
    {
        var plan = await call.Read(options => call.Daemon.Data.PlanCloneAsync(request, options));
        plan.Notes.ToList().ForEach(note => Report.Note(call.Terminal, note));
        if (request.NoIsolation)
        {
            Report.Note(call.Terminal, $"{plan.Name} is not isolated: the clone {Danger}.");
        }
        else if (plan.IsolationObstacle.Length > 0)
        {
            var warning =
                $"A clone of {request.Component} cannot be isolated: {plan.IsolationObstacle}. Without isolation, the clone "
                + $"{Danger}.";
            if (yes || !call.Terminal.CanPrompt)
            {
                throw new CliException(ExitCode.Conflict, warning, "add --no-isolation to run it anyway");
            }

            await Question.Confirm(call, yes: false, warning);
            request.NoIsolation = true;
        }

        return plan.Name;
    }

    public async Task<int> StartAsync(CreateCloneRequest request, bool detach, string description)
    {
        var reply = await call.Write(request, options => call.Daemon.Data.CreateCloneAsync(request, options));
        return await JobStart.FollowAsync(call, reply, detach, description);
    }

    /// <summary>
    /// Tests the update of each changed component on a temporary clone. The components are tested one after another, until one
    /// test fails.
    /// </summary>
    /// <param name="template">The clone options that apply to every tested component.</param>
    public async Task RehearseAsync(ComponentFiles files, CreateCloneRequest template, bool detach)
    {
        var plan = await new ApplyFlow(call, files).Plan();
        var requests = new List<CreateCloneRequest>();
        foreach (var component in plan.Components)
        {
            if (component.Change != "changed")
            {
                Report.Note(call.Terminal, $"{component.Name} is {component.Change}, so there is no update to test.");
                continue;
            }

            requests.Add(new CreateCloneRequest(template) { Component = component.Name, Files = { files.Files } });
            await PlanAsync(requests[^1]);
        }

        if (requests.Count == 0)
        {
            call.Output.Print(new JsonObject { ["job"] = null }, "Nothing was rehearsed.");
            return;
        }

        // Uploading the artifacts and secrets does not affect the running version, which does not use them. A changed secret of a
        // compose project gets a new variable name, so the old value stays in place.
        await new ArtifactUpload(call).Upload(files);
        await files.Secrets.UploadAsync(call);
        foreach (var request in requests)
        {
            await StartAsync(request, detach, $"tests the update of {request.Component}");
        }
    }
}
