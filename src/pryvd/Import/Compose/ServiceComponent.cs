using System.Globalization;
using Pryvd.Model.Components;
using Pryvd.Model.Schema;

namespace Pryvd.Specs.Compose;

/// <summary>Writes the component file for one compose service.</summary>
internal sealed class ServiceComponent(Service service, ServiceGraph others, ProjectInfo project, ComposeEnvironment environment)
{
    private const string Loopback = "127.0.0.1";
    private const string HowToClosePort = $"let the program listen on {Loopback}, or close the port in the node's firewall";
    private const int SshPort = 22;

    private readonly ComponentFileWriter _component = new();
    private readonly ComposeSection _deploy = service.Keys.Child("deploy");
    private readonly ServiceRestart _restart = ServiceRestart.Create(service, others);

    public ImportedComponent Write()
    {
        var program = new CommonSettingsWriter(service, _component, environment);
        if (service.DependsOn.Count > 0)
        {
            service.Keys.AddNote(
                "depends_on",
                "pryvd starts components at the same time, and restarts one that fails because its dependency is not "
                    + "ready. To start them in order, apply the files one at a time"
            );
        }

        _component.Add("component", service.Name);
        Count();
        program.Image($"./{service.Name}.tar", NoteBuildCommand);
        Command();
        Environment();
        Run();
        Ports();
        program.Restart(
            _restart,
            _deploy,
            ServiceHealth.Write(
                service,
                argument => ConvertArgument("healthcheck", argument),
                port => ServiceRoutes.NameOf(port, others.PortsOf(service)),
                _component
            ),
            "as in compose; remove this line to restart the instance when its health checks fail"
        );
        ServiceResources.Write(service, _deploy, _component);
        ServiceResources.Constraints([_deploy], _component);
        new PartSettings(
            service,
            ServiceData.Write(service, others, _component, environment),
            isLabelled: false,
            usesHostNetwork: true,
            environment
        ).Write(_component);
        ServiceHook.WriteAll(service.Hooks, _component);
        program.Stop();
        program.User();
        program.Logs();
        _deploy.NoteUnusedKeys("deploy.");
        service.Keys.NoteUnusedKeys();
        return new ImportedComponent(_component.Document);
    }

    private void Count()
    {
        var profiles = service.Keys.Strings("profiles");
        var count = _deploy.Text("mode") is "global" or "global-job"
            ? SpecFields.EachNode
            : _deploy.Number("replicas") ?? service.Keys.Number("scale");
        if (project.IsolationOf(service.Keys) is { Length: > 0 } isolation)
        {
            _component.Add(
                "count",
                0,
                $"the service {isolation} in compose, but would use its node's network in pryvd. Set 'count: "
                    + $"{count ?? "1"}' to start it anyway"
            );
            service.Keys.AddNote(
                service.Key.At,
                service.Name,
                $"the service {isolation} in compose. In pryvd containers have full access to their node's network, so "
                    + "the service is not started: 'count' is 0. Keep it in compose, or start it after you have isolated it "
                    + "with a firewall"
            );
        }
        else if (profiles.Count > 0)
        {
            _component.Add(
                "count",
                0,
                $"the service belongs to a profile ({string.Join(", ", profiles)}) and is not started; set 'count: "
                    + $"{count ?? "1"}' to start it"
            );
        }
        else
        {
            _component.Add("count", count);
        }
    }

    /// <summary>Tells the user how to build the service's image if the compose file gives the image no name.</summary>
    private void NoteBuildCommand()
    {
        var build = service.Keys.Child("build");
        var options = string.Concat(
            new[] { ("dockerfile", "-f"), ("target", "--target") }.Select(option =>
                build.Text(option.Item1) is { } value ? $"{option.Item2} {value} " : ""
            )
        );
        service.Keys.AddNote(
            "build",
            $"build the image and put it beside the component file: 'docker build -t {service.Name} "
                + $"{options}{build.Text("context") ?? service.Keys.Text("build") ?? "."} && docker save -o "
                + $"{service.Name}.tar {service.Name}'"
        );
    }

    private void Command()
    {
        if (service.Entrypoint is { } entrypoint)
        {
            _component.Add("entrypoint", [.. entrypoint.Select(argument => ConvertArgument("entrypoint", argument))]);
        }

        if (service.Command.Count > 0)
        {
            _component.Add("command", [.. service.Command.Select(argument => ConvertArgument("command", argument))]);
        }
    }

    private string ConvertArgument(string key, string argument) =>
        ComposeInterpolator.ForComponent(
            others.ReplaceHosts(service, argument, name => NoteAddress(name, null, service.Keys.PositionOf(key).Line))
        );

    private void Environment()
    {
        var unnamed = others.ImplicitlyUsedBy(service);
        if (unnamed.Count > 0)
        {
            var names = string.Join(", ", unnamed);
            _component.Comment($"the service needs the address of {names}, but none of its settings contains that address");
            service.Keys.AddNote(
                service.DependsOn.Count > 0 ? "depends_on" : "command",
                $"no setting specifies the address of {names}, and service names do not resolve in pryvd. Set the "
                    + "addresses in the program's own configuration, or add the names to /etc/hosts on the nodes"
            );
        }

        if (service.Environment.Count == 0)
        {
            return;
        }

        _component.Group("environment", () =>
        {
            foreach (var variable in service.Environment)
            {
                if (!SpecRules.IsVariableName(variable.Name))
                {
                    _component.Comment($"{variable.Name}: {variable.Value}");
                    service.Keys.AddNote(
                        variable,
                        "variable names in pryvd may contain only letters, digits and _; set this variable in the "
                            + "program's own configuration, or with ENV in your own image"
                    );
                    continue;
                }

                _component.Add(
                    variable.Name,
                    ComposeInterpolator.ForComponent(
                        others.ReplaceHosts(service, variable.Name, variable.Value, name =>
                            NoteAddress(name, variable.File, variable.Line)
                        )
                    )
                );
            }
        });
    }

    private void NoteAddress(string other, string? file, int line) =>
        service.Keys.AddNote(
            new ServiceVariable(ServiceGraph.AddressOf(other), "", file, line),
            $"'{other}' does not resolve in pryvd; set its address with 'pryvd var set {ServiceGraph.AddressOf(other)}=ADDRESS': "
                + $"{other}.internal if the private network is on and '{other}' lists its port under 'ports'. Otherwise use "
                + $"{Loopback} if everything runs on one node, or the address of its node"
        );

    private void Run()
    {
        if (_restart.IsOnce)
        {
            _component.Add(
                "run",
                "once",
                _restart.IsExplicit ? "" : "the service has no 'restart' key, so it is not restarted, as in compose"
            );
        }
        else if (!_restart.IsExplicit)
        {
            service.Keys.AddNote(
                service.Key.At,
                "restart",
                "compose would not restart this service when it exits, but pryvd does, because the service looks like "
                    + "a server. Use 'run: once' to leave it stopped"
            );
        }
    }

    private void Ports()
    {
        var ports = others.PortsOf(service);
        if (ports.Count > 0)
        {
            _component.Group("ports", () =>
                ports
                    .ToList()
                    .ForEach(port =>
                        _component.Add(
                            port.Name,
                            port.Number,
                            port.Published is { } outside && outside != port.Number ? $"{outside} in compose" : ""
                        )
                    )
            );
        }

        ports.ToList().ForEach(NotePort);
        foreach (var port in service.Ports.Where(port => !port.IsTcp))
        {
            service.Keys.AddNote(
                port.At,
                "ports",
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"'ports' is only for TCP. The program is reachable at {port.Number}/{port.Protocol} on its node "
                        + $"without an entry under 'ports'. Make sure that no other program on the node uses that port"
                )
            );
        }

        if (ports.Count == 0 && others.IsReached(service))
        {
            service.Keys.AddNote(
                service.Key.At,
                "ports",
                $"'{service.Name}' was closed to other machines in compose, but its port is open in pryvd; "
                    + $"{HowToClosePort}. Also list the port under 'ports'"
            );
        }

        service.Routes.Write(ports, _component);
    }

    private void NotePort(ServicePort port)
    {
        if (port.Number == SshPort)
        {
            service.Keys.AddNote(
                port.At,
                "ports",
                $"most nodes use port {SshPort} for their SSH server, so the program cannot listen on it. Configure "
                    + "another port in the program's settings"
            );
        }

        if (port.Published is { } outside && outside != port.Number)
        {
            service.Keys.AddNote(
                port.At,
                "ports",
                $"the program listens directly on its node, so it is reached at port {port.Number}, not {outside}. To "
                    + "use another port, change it in the program's settings"
            );
        }

        if (port.Published is null || port.IsLocal)
        {
            service.Keys.AddNote(
                port.At,
                "ports",
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"port {port.Number} of '{service.Name}' was closed to other machines in compose, but is open in pryvd; {HowToClosePort}"
                )
            );
        }

        if (others.EarlierServiceOnPort(port.Number, service) is { } other)
        {
            service.Keys.AddNote(
                port.At,
                "ports",
                $"'{other}' listens on {port.Number} too, so the two services can never run on the same node. Configure "
                    + "another port for one of them"
            );
        }
    }
}
