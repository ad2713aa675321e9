using Pryvd.Model.Components;

namespace Pryvd.Model.Fields;

/// <summary>The file and storage format of placement constraints, ports and routes.</summary>
internal static class Placement
{
    private static readonly Shape PortName = new TextShape("the name of a port");

    private static readonly Shape NodePort = new EitherShape(new WordShape(["auto"]), new NumberShape(1, SpecLimits.MaxPort));

    private static readonly Shape Port = new EitherShape(NodePort, new ObjectShape(
        new Key("part", Forms.Word.Shape, "The part that listens on the port.", IsRequired: true),
        new Key("port", new NumberShape(1, SpecLimits.MaxPort), "The port number inside the container."),
        new Key("node", NodePort, "The port on the node: a number, or auto to let the cluster assign one (default auto)."),
        new Key("protocol", new WordShape([.. ComponentWords.All<PortProtocol>()]), "tcp, udp or both (default tcp)."),
        new Key("local", new FlagShape(), "Whether the port is reachable only from its own node (default false)."),
        new Key("address", Forms.Words("a list of IP addresses").Shape, "The IP address of the node on which the port is published, or a list of addresses (default all).")));

    private static readonly Shape Route = new EitherShape(
        PortName,
        new ObjectShape(
            new Key("port", PortName, "Name of the port; not needed if there is only one port."),
            new Key("role", new WordShape([InstanceRole.Primary.Word(), InstanceRole.Follower.Word()]), "With replicas: whether the route leads to primaries (default) or to followers, for reading.")));

    public static readonly RecordForm<TagConstraint> Constraint = new RecordForm<TagConstraint>(new TagConstraint("", [], Not: false)) { AtMostOneOf = ["is", "not", "absent"] }
        .Add("tag", Forms.Word, c => c.Key, (c, key) => c with { Key = key }, "key of the tag; datacenter, group and node count as tags. On its own: the node must have the tag, with any value", Field<TagConstraint>.Required, "key", always: 1)
        .AddKey("is", Forms.Words("a list of words").Shape, (c, map) => map.Find("is") is { } values ? c with { Values = Nodes.Texts(values) } : c, (c, _) => c.Not ? null : Values(c), "the value that the tag must have, or a list of allowed values")
        .AddKey("not", Forms.Words("a list of words").Shape, (c, map) => map.Find("not") is { } values ? c with { Values = Nodes.Texts(values), Not = true } : c, (c, _) => c.Not ? Values(c) : null, "the value that the tag must not have, or a list of excluded values")
        .AddKey("absent", new FlagShape(), (c, map) => map.Text("absent") == "true" ? c with { Not = true } : c, (c, _) => c is { Not: true, Values.Count: 0 } ? Nodes.Of(true) : null, "`true`: the node must not have the tag at all")
        .AddStored("values", Forms.Arguments, c => c.Values, (c, values) => c with { Values = values }, always: 1)
        .AddStored("not", Forms.Flag, c => c.Not, (c, isTurned) => c with { Not = isTurned }, always: 1);

    public static readonly Form<IReadOnlyList<PortSpec>> Ports = new NamedForm<PortSpec>(
        new RecordForm<PortSpec>(new PortSpec("", null))
            .AddStored("name", Forms.Word, p => p.Name, (p, name) => p with { Name = name }, always: 1)
            .AddStored("fixed", Forms.NumberOrNone(1, SpecLimits.MaxPort), p => p.Fixed, (p, number) => p with { Fixed = number }, always: 1)
            .AddStored("part", Forms.Word, p => p.Part, (p, part) => p with { Part = part }, since: 3)
            .AddStored("inside", Forms.NumberOrNone(1, SpecLimits.MaxPort), p => p.Inside, (p, number) => p with { Inside = number }, since: 3)
            .AddStored("local", Forms.Flag, p => p.IsLocal, (p, isLocal) => p with { IsLocal = isLocal }, since: 3)
            .AddStored("protocol", Forms.Choice<PortProtocol>(third: "tcp udp both"), p => p.Protocol, (p, protocol) => p with { Protocol = protocol }, since: 3)
            .AddStored("address", Forms.Word, p => p.Address, (p, address) => p with { Address = address }, since: 4),
        new MapShape(Port, "names with auto or a number"),
        ReadPort,
        port => (port.Name, WritePort(port)));

    public static readonly Form<IReadOnlyList<RouteSpec>> Routes = new NamedForm<RouteSpec>(
        new RecordForm<RouteSpec>(new RouteSpec("", ""))
            .AddStored("host", Forms.Word, r => r.Host, (r, host) => r with { Host = host }, always: 1)
            .AddStored("port", Forms.Word, r => r.Port, (r, port) => r with { Port = port }, always: 1)
            .AddStored("to_followers", Forms.Flag, r => r.ToFollowers, (r, toFollowers) => r with { ToFollowers = toFollowers }, since: 2)
            .AddStored("path", Forms.Word, r => r.Path, (r, path) => r with { Path = path }, since: 3)
            // Patterns are flagged, so that they never reach older nodes that would take them for host names.
            .AddStored("pattern", Forms.Flag, r => HostPattern.Is(r.Host), (r, _) => r, since: 3),
        new MapShape(Route, "host names with names of ports"),
        ReadRoute,
        route => (route.Host + route.Path, route.ToFollowers ? Nodes.Map(("port", Nodes.Of(route.Port)), ("role", Nodes.Of(InstanceRole.Follower.Word()))) : Nodes.Of(route.Port)));

    private static YamlNode? Values(TagConstraint constraint) => constraint.Values switch
    {
        [] => null,
        [var one] => Nodes.Of(one),
        var all => Nodes.Of(all),
    };

    private static PortSpec ReadPort(string name, YamlNode node) => node is not YamlMap map ? new PortSpec(name, NumberOrAuto(node)) : new PortSpec(name, map.Find("node") is { } given ? NumberOrAuto(given) : null)
    {
        Part = map.Text("part"),
        Inside = NumberShape.TryRead(map.Text("port"), out var inside) ? (int)inside : null,
        IsLocal = map.Text("local") == "true",
        Address = string.Join(',', Nodes.Texts(map.Find("address"))),
        Protocol = ComponentWords.TryParse<PortProtocol>(map.Text("protocol"), out var protocol) ? protocol : PortProtocol.Tcp,
    };

    private static int? NumberOrAuto(YamlNode node) => NumberShape.TryRead(((YamlText)node).Value, out var value) ? (int)value : null;

    private static YamlNode WritePort(PortSpec port)
    {
        var number = port.Fixed is { } given ? Nodes.Of(given) : Nodes.Of("auto");
        return port.Part.Length == 0 ? number : Nodes.Map(
            ("part", Nodes.Of(port.Part)),
            ("port", port.Inside is { } inside ? Nodes.Of(inside) : null),
            ("node", port.Fixed is null ? null : number),
            ("protocol", port.Protocol == PortProtocol.Tcp ? null : Nodes.Of(port.Protocol.Word())),
            ("local", port.IsLocal ? Nodes.Of(true) : null),
                    ("address", WriteAddress(port.Address)));
            }

            private static YamlNode? WriteAddress(string address)
            {
                if (address.Length == 0)
                {
                    return null;
                }

                return address.Contains(',', StringComparison.Ordinal) ? (YamlNode)Nodes.Of(address.Split(',')) : Nodes.Of(address);
            }

    /// <summary>Reads one route.</summary>
    /// <param name="name">A host name, optionally followed by a path.</param>
    private static RouteSpec ReadRoute(string name, YamlNode node)
    {
        var slash = name.IndexOf('/', StringComparison.Ordinal);
        var (host, path) = slash < 0 ? (name, "") : (name[..slash], name[slash..].TrimEnd('/'));
        return node is YamlMap map
            ? new RouteSpec(host, map.Text("port"), map.Text("role") == InstanceRole.Follower.Word()) { Path = path }
            : new RouteSpec(host, ((YamlText)node).Value) { Path = path };
    }
}
