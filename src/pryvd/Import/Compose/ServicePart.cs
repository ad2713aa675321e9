using System.Globalization;
using Pryvd.Model.Components;

namespace Pryvd.Specs.Compose;

/// <summary>Writes one compose service into a component file, as an entry of the 'parts' section.</summary>
/// <param name="all">All compose services that are included in the component.</param>
/// <param name="others">The dependencies between the compose services.</param>
/// <param name="component">The writer of the component file to which the service is added.</param>
internal sealed class ServicePart(
    Service service,
    IReadOnlyList<Service> all,
    ServiceGraph others,
    ComponentFileWriter component,
    ComposeEnvironment environment
)
{
    private readonly ComposeSection _deploy = service.Keys.Child("deploy");

    /// <summary>Writes the service's entry in the component file's 'parts' section.</summary>
    /// <param name="project">The project name.</param>
    /// <param name="volumes">The service's converted volumes.</param>
    /// <param name="networks">The project's networks.</param>
    public void Write(string project, PartVolumes volumes, ProjectNetworks networks, ProjectPorts ports)
    {
        var program = new CommonSettingsWriter(service, component, environment);
        var restart = ServiceRestart.Create(service, others);
        From("image", "build");
        program.Image($"{project}-{service.Name}", () =>
            service.Keys.AddNote(
                "build",
                "build the image first, with 'docker compose build' on the node where you apply the component"
            )
        );
        if (service.Entrypoint is { } entrypoint)
        {
            From("entrypoint");
            component.Add("entrypoint", Arguments("entrypoint", entrypoint));
        }

        if (Arguments("command", service.Command) is [_, ..] command)
        {
            From("command");
            component.Add("command", command);
        }

        From("environment", "env_file");
        Environment();
        From("restart", "deploy");
        component.Add("run", restart.IsOnce ? "once" : null);
        From("depends_on");
        After();
        From("network_mode", "container_name", "hostname", "networks");
        Network();
        From("networks");
        component.Add("address", networks.AddressOf(service));
        if (networks.MtuOf(service) is { } mtu)
        {
            component.Add("mtu", mtu);
        }

        networks.Write(service, component);
        From("healthcheck", "restart", "deploy");
        program.Restart(
            restart,
            _deploy,
            ServiceHealth.Write(service, ComposeInterpolator.ForComponent, port => ports.NameOf(service, port), component)
        );
        From("deploy", "mem_limit", "mem_reservation", "cpus", "cpu_quota", "pids_limit");
        ServiceResources.Write(service, _deploy, component);
        From("volumes", "configs", "secrets");
        volumes.Write(component);
        new PartSettings(
            service,
            volumes.Settings,
            all.Any(other => other.Volumes.Any(PartVolumes.IsEngineSocket)),
            NetworkOf(service, all) == PartNetwork.Node,
            environment
        ).Write(component);
        From("post_start", "pre_stop");
        ServiceHook.WriteAll(service.Hooks, component);
        From("stop_signal", "stop_grace_period");
        program.Stop();
        From("user");
        program.User();
        From("logging");
        program.Logs();
        From("deploy", "scale");
        Order(restart);
        Replicas();
        service.Keys.NoteUnusedKeys();
    }

    /// <summary>
    /// Returns the network that a compose service uses, or an empty string if it uses the project's shared network.
    /// </summary>
    public static string NetworkOf(Service service, IReadOnlyList<Service> all)
    {
        var mode = service.Keys.Text("network_mode") ?? "";
        var other = mode[(mode.IndexOf(':', StringComparison.Ordinal) + 1)..];
        return mode switch
        {
            "host" => PartNetwork.Node,
            "none" => PartNetwork.None,
            _ when mode.StartsWith("service:", StringComparison.Ordinal) => other,
            _ when mode.StartsWith("container:", StringComparison.Ordinal) => all.FirstOrDefault(known =>
                known.HostNames.Contains(other)
            )?.Name
                ?? other,
            _ => "",
        };
    }

    public static bool IsScaledToZero(ComposeSection service) =>
        (service.Child("deploy").Number("replicas") ?? service.Number("scale")) == "0";

    private void From(params string[] keys) => component.At = service.PositionOf(keys);

    private void Network()
    {
        if (NetworkOf(service, all) is { Length: > 0 } network)
        {
            component.Add("network", network);
            return;
        }

        // If several services share a host name, give the name to the first service only. Compose would resolve it to one of them
        // at random.
        var links = all.SelectMany(other => other.Keys.Strings("links"))
            .Select(link => link.Split(':'))
            .Where(link => link.Length > 1 && link[0] == service.Name)
            .Select(link => link[1]);
        var names = service
            .HostNames.Concat(links)
            .Distinct(StringComparer.Ordinal)
            .Where(name =>
                SpecRules.IsComponentName(name)
                && !all.Any(other => other.Name == name)
                && !all.TakeWhile(other => other != service).Any(earlier => earlier.HostNames.Contains(name))
            )
            .ToList();
        if (names.Count > 0)
        {
            component.Add("names", names);
        }
    }

    /// <summary>The first word of a command stays readable if it shows the cluster that the command starts PostgreSQL.</summary>
    private IReadOnlyList<string> Arguments(string key, IReadOnlyList<string> arguments)
    {
        var source = service.Keys.Trace(key, service.Keys.Peek(key));
        return
        [
            .. arguments
                .Select(
                    (argument, at) => at == 0 && argument is "postgres" or "-c" ? argument : service.Keys.Seal(source, argument)
                )
                .Select(ComposeInterpolator.ForComponent),
        ];
    }

    private void Environment()
    {
        var variables = PartEnvironment.Seal(service, environment).Concat(PartSettings.Variables(service)).ToList();
        if (variables.Count > 0)
        {
            component.Group("environment", () =>
                variables.ForEach(variable => component.Add(variable.Name, ComposeInterpolator.ForComponent(variable.Value)))
            );
        }
    }

    private void After()
    {
        var needed = service.DependsOn.Where(item => all.Any(other => other.Name == item.Service && other != service)).ToList();
        if (needed.Count > 0)
        {
            component.Add("after", needed.Select(item => (item.Service, StageOf(item.Condition).Word())));
        }

        foreach (
            var (name, _) in needed.Where(item =>
                !environment.IsApplied
                && StageOf(item.Condition) == PartStage.Healthy
                && all.First(other => other.Name == item.Service).Keys.Peek("healthcheck") is null
            )
        )
        {
            service.Keys.AddNote(
                "depends_on",
                $"waits only until '{name}' is running, because a component file does not use the image's HEALTHCHECK by "
                    + "default. Add 'image_check: {}' to that part"
            );
        }
    }

    private static PartStage StageOf(string condition) =>
        condition switch
        {
            "service_healthy" => PartStage.Healthy,
            "service_completed_successfully" => PartStage.Done,
            _ => PartStage.Running,
        };

    private void Order(ServiceRestart restart)
    {
        var order = _deploy.Child("update_config").Text("order");
        var sharesNetwork =
            NetworkOf(service, all) is not ("" or PartNetwork.Node or PartNetwork.None)
            || all.Any(other => NetworkOf(other, all) == service.Name);
        if (order == "start-first" && (restart.IsOnce || sharesNetwork))
        {
            _deploy.AddNote(
                "update_config",
                "a service that runs once or shares a network is always stopped before its new version starts"
            );
        }
        else if (order is "start-first" or "stop-first")
        {
            component.Add("update_order", order.Replace('-', '_'));
        }
        else if (order is not null)
        {
            _deploy.AddNote("update_config", $"the order '{order}' is unknown and is ignored; write start-first or stop-first");
        }
    }

    private void Replicas()
    {
        var replicas = _deploy.Number("replicas") ?? service.Keys.Number("scale") ?? "1";
        if (
            int.TryParse(replicas, NumberStyles.None, CultureInfo.InvariantCulture, out var count)
            && count is > 0 and <= SpecLimits.PartCount
        )
        {
            component.AddUnquoted("count", count == 1 ? null : replicas);
        }
        else if (replicas != "0" || !environment.BuildsImages)
        {
            service.Keys.AddNote(
                service.Key.At,
                "scale",
                $"'{service.Name}' has {replicas} containers in compose, but only one in pryvd; a part can have 1 to {SpecLimits.PartCount} containers"
            );
        }

        _deploy.NoteUnusedKeys("deploy.");
    }
}
