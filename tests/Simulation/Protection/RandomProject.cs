using Pryv.V1;
using Pryvd.Model;
using Pryvd.Planning;
using Pryvd.Specs;
using Simulation.Components;

namespace Simulation.Protection;

/// <summary>A compose project with random data and needs. It says where it works without asking the code under test.</summary>
internal sealed class RandomProject
{
    public const string Name = "shop";

    private const string OwnMachine = "own";
    private const string Ports = "ports: { p: { part: web, port: 80, node: 80, ";

    private static readonly Need[] AllNeeds =
    [
        new("container: { machine: ['/etc/localtime:/etc/localtime', '/etc/ssl/certs:/certs:ro'] }"),
        new("container: { devices: [/dev/net/tun, /dev/fuse], cap_add: [NET_ADMIN] }"),
        new("container: { machine: ['/lib/modules:/lib/modules:ro'], cap_add: [SYS_MODULE] }"),
        new("container: { shares: [':/films /films nfs addr=10.0.0.9'] }"),
        new("container: { gpus: all }", NodeHardware.Nvidia),
        new("container: { devices: [/dev/dri] }", NodeHardware.Graphics),
        new("container: { machine: ['/mnt/media:/media:ro'] }", OwnMachine),
        new("container: { machine: ['/srv/scans:/scans'] }", OwnMachine),
        new("container: { machine: ['/var/run/docker.sock:/docker.sock'] }", OwnMachine),
        new("container: { devices: [/dev/ttyUSB0] }", OwnMachine),
        new("container: { pid: host }", OwnMachine),
        new("network: node", OwnMachine),
        new("names: [www]", OwnMachine, Ports + "address: 192.0.2.1 } }"),
        new("names: [web2]", OwnMachine, Ports + "local: true } }"),
    ];

    private readonly List<Need> _needs;
    private readonly bool _hasVolume;
    private readonly bool _hasImageVolume;
    private readonly SimNode _origin;

    /// <summary>The nodes that the constraints name, and that have everything. Empty without constraints.</summary>
    private readonly List<int> _named;

    /// <param name="origin">The machine through which the project is deployed, and which has all that it needs.</param>
    public RandomProject(ComponentRun run, SimNode origin)
    {
        _origin = origin;
        var chosen = Enumerable.Range(0, run.Next(3)).Select(_ => AllNeeds[run.Next(AllNeeds.Length)]);
        _needs = [.. chosen.DistinctBy(need => need.Keys.Length > 0 ? "ports" : need.Settings)];
        var data = run.Next(4);
        (_hasVolume, _hasImageVolume) = (data >= 2, data == 1);
        _named = run.Next(5) == 0 ? [.. new[] { origin.Number, 1 + run.Next(3) }.Distinct()] : [];
    }

    public bool HasData => _hasVolume || _hasImageVolume;

    public IEnumerable<string> Hardware => _needs.Select(need => need.Where).Where(where => where is not (null or OwnMachine))!;

    public override string ToString() =>
        $"component: {Name}\nhome: move\nparts:\n"
        + $"  web: {{ image: web{(_hasVolume ? ", data: { uploads: /uploads }" : "")} }}\n"
        + string.Concat(_needs.Select((need, index) => $"  part{index}: {{ image: tool, {need.Settings} }}\n"))
        + string.Concat(_needs.Select(need => $"{need.Keys}\n"))
        + (_named.Count > 0 ? $"constraints: [{{ tag: node, is: [{string.Join(", ", _named.Select(n => $"n{n}"))}] }}]" : "");

    public bool IsAllowedOn(SimNode node) => _named.Count == 0 || IsNamed(node);

    public bool IsNamed(SimNode node) => _named.Contains(node.Number);

    public bool WorksOn(SimNode node, IReadOnlyCollection<string> hardware) =>
        IsNamed(node)
        || (
            _named.Count == 0
            && Hardware.All(hardware.Contains)
            && (node == _origin || !_needs.Exists(need => need.Where == OwnMachine))
        );

    public ComponentFile ToFile()
    {
        var file = new ComponentFile
        {
            Name = "compose.yaml",
            Yaml = ToString(),
            FromCompose = true,
            NamesHome = false,
        };
        foreach (var image in SpecFiles.Contents(file.Yaml).Select(content => content.Name))
        {
            var hash = ReplacedSecrets.HashOf(image);
            var config = new ImageConfig();
            config.Volumes.Add(_hasImageVolume && image == "web" ? ["/var/lib/mysql"] : []);
            file.Artifacts[image] = new ArtifactContent
            {
                Sha256 = hash,
                Size = 1,
                ImageId = $"sha256:{hash}",
                Config = config,
            };
        }

        return file;
    }

    /// <param name="Settings">The settings of the service that has the need.</param>
    /// <param name="Where">A kind of hardware, <see cref="OwnMachine"/>, or null if every machine has it.</param>
    /// <param name="Keys">Further keys of the project.</param>
    private sealed record Need(string Settings, string? Where = null, string Keys = "");
}
