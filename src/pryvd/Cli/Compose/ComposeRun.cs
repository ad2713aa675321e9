using System.CommandLine;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;
using static Pryvd.Cli.Compose.ComposeNoun;

namespace Pryvd.Cli.Compose;

/// <summary>The commands that run a program: 'run' in a new container, and 'exec' in that of the service.</summary>
internal static class ComposeRun
{
    public static Verb Run(ComposeNoun noun)
    {
        var (program, options) = (new ProgramOptions(), new DeployOptions());
        var noDeps = Flag("--no-deps", "Do not start the services that this one depends on");
        var entrypoint = Text("--entrypoint", "COMMAND", "Replace the entry point");
        var volumes = Repeated("--volume", "SOURCE:PATH", "Add a mount, as under 'volumes' in the file", "-v");
        var verb = new Verb(
            "run",
            "Run a command in a new container of a service, as the file describes it now. The exit code is that of the command",
            "pryvd compose run --rm web rails db:migrate"
        )
        {
            Flag("--rm", "Remove the container afterwards, which always happens"),
            noDeps,
            entrypoint,
            volumes,
        };
        return noun.With(options.AddTo(program.AddTo(verb)), async (call, project) =>
        {
            using var setup = call.ToStandardError();
            var (service, order) = (program.ServiceOf(project), program.Read(project));
            var deployer = options.Read(project with { Call = setup });
            var mounted = WithMounts(deployer.Project, service, call.Value(volumes) ?? []);
            List<string> needed = call.Value(noDeps) ? [] : [.. project.Model.WithDependencies([service]).Skip(1)];
            if (needed.Count > 0 && project.Model.Services.Any(item => item.Name == service && item.HasFiles))
            {
                // A conflict must stop the command before the dependencies change.
                var early = await ConvertedProject.LoadAsync(mounted, [service], deployer.Choice);
                early.Applied.Folders.For(early.Imported, [service]).RequireNoConflict();
            }

            var deployed = await StartDependenciesAsync(deployer, service, needed);
            var converted = await ConvertedProject.LoadAsync(mounted, deployed.Append(service), deployer.Choice);
            var file = await UploadAsync(deployer, converted, service, deployed);
            if (!deployer.Consent.WithoutData)
            {
                await new RunInputs(deployer.Project, converted.Applied).RequireSentAsync(service, call.Value(volumes) ?? []);
            }

            order.NewContainer = new NewContainer { File = file, WorkingDirectory = call.Value(program.Folder) ?? "" };
            if (call.Value(entrypoint) is { } replaced)
            {
                order.NewContainer.Entrypoint = replaced;
            }

            var code = await program.RunAsync(call, order);
            NoteFolders(call, converted, service);
            return code;
        });
    }

    public static Verb Exec(ComposeNoun noun)
    {
        var program = new ProgramOptions();
        var index = new Option<int?>("--index")
        {
            Description = "Which container of the service, counted from 1",
            HelpName = "N",
        };
        var verb = new Verb(
            "exec",
            "Run a command in the container of a service. The exit code is that of the command",
            "pryvd compose exec db psql"
        )
        {
            index,
        };
        return noun.With(program.AddTo(verb), async (call, project) =>
        {
            var order = program.Read(project);

            if (call.Value(index) is not (null or 1) and var copy)
            {
                order.Instance += $"-{copy}";
            }

            if (call.Value(program.Folder) is { } folder)
            {
                string[] command = ["sh", "-c", "cd \"$0\" && exec \"$@\"", folder, .. order.Command.DefaultIfEmpty("sh")];
                order.Command.Clear();
                order.Command.Add(command);
            }

            return await program.RunAsync(call, order);
        });
    }

    /// <summary>Also creates or activates the project, because the container needs its data folder and its lease.</summary>
    /// <returns>The deployed services.</returns>
    private static async Task<IReadOnlyList<string>> StartDependenciesAsync(
        ProjectDeployer deployer,
        string service,
        IReadOnlyList<string> needed
    )
    {
        var project = deployer.Project;
        var current = await project.Services.FindAsync();
        if (current is null || needed.Count > 0 || deployer.RemovesOrphans)
        {
            var isAlone = current is null && needed.Count + project.Select().Count == 0;
            await deployer.DeployAsync(isAlone ? [service] : needed, needed);
            current = await project.RequireDeployedAsync();
        }

        if (current.Component.Stopped)
        {
            await project.Services.ChangeAsync(new ServiceChange { Activate = true });
            await project.Services.WaitStartedAsync([], new Dictionary<string, long>());
        }

        return ProjectServices.NamesIn(current.Component);
    }

    private static async Task<ComponentFile> UploadAsync(
        ProjectDeployer deployer,
        ConvertedProject converted,
        string service,
        IReadOnlyList<string> deployed
    )
    {
        var call = deployer.Project.Call;
        await converted.Applied.ConfirmAsync(call, deployer.Consent, changed: []);
        var files = await converted.ToFilesAsync([service], deployed, deployer.Images);
        await new ApplyFlow(call, files) { RequiresData = !deployer.Consent.WithoutData }.Plan();
        var folders = files.Secrets.Project!.Folders;
        folders.RequireNoConflict();
        await new ArtifactUpload(call).Upload(files);
        await folders.SendAsync(call);
        var image = converted.Details([service])[0].Image;
        await converted.StageRunAsync(image, files.Files[0].Artifacts.GetValueOrDefault(image)?.ImageId);
        return files.Files[0];
    }

    private static LocalProject WithMounts(LocalProject project, string service, string[] mounts) =>
        mounts.Length == 0
            ? project
            : project.Override(
                new JsonObject
                {
                    [service] = new JsonObject { ["volumes"] = Formatting.JsonText.Array(mounts, mount => (JsonNode)mount) },
                }
            );

    /// <summary>Under docker compose, the files that the command wrote would now be on this machine.</summary>
    private static void NoteFolders(Call call, ConvertedProject converted, string service)
    {
        var written = converted
            .Imported.Folders.Where(folder => folder.Part == service && folder.IsPath)
            .Select(folder => folder.Source);
        foreach (
            var source in written
                .Distinct()
                .Where(source => converted.Imported.Record.Sources.GetValueOrDefault(source)?.IsWritten != false)
        )
        {
            Report.Note(call.Terminal, $"anything written to {source} is in the cluster; 'pryvd data pull {source}' fetches it.");
        }
    }
}
