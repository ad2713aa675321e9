using Pryvd.Model.Components;

namespace Pryvd.Model.Schema;

/// <summary>The file and storage format of placement constraints, ports and routes.</summary>
internal static class PlacementCodecs
{
    private const string AllNodes = "all_nodes";

    private static readonly ValueSchema PortName = new StringSchema("the name of a port");

    private static readonly ValueSchema NodePort = new EitherSchema(
        new KeywordSchema(["auto"]),
        new NumberSchema(1, SpecLimits.MaxPort)
    );

    private static readonly ValueSchema Port = new EitherSchema(
        NodePort,
        new ObjectSchema(
            new SchemaKey("part", Codecs.Word.Schema, "The part that listens on the port; required if there are parts."),
            new SchemaKey("port", new NumberSchema(1, SpecLimits.MaxPort), "The port number inside the container."),
            new SchemaKey(
                "node",
                NodePort,
                "The port on the node: a number, or auto to let the cluster assign one (default auto)."
            ),
            new SchemaKey(
                "protocol",
                new KeywordSchema([.. ComponentEnumNames.All<PortProtocol>()]),
                "tcp, udp or both (default tcp)."
            ),
            new SchemaKey("local", new BooleanSchema(), "Whether the port is reachable only from its own node (default false)."),
            new SchemaKey(
                "address",
                Codecs.WordList("a list of IP addresses").Schema,
                "The IP address of the node on which the port is published, or a list of addresses (default all)."
            ),
            new SchemaKey(
                "internal",
                new NumberSchema(1, SpecLimits.MaxPort),
                "The port number at NAME.internal in the private network (default: the port in the container, or on the node)."
            ),
            new SchemaKey(
                "public",
                new EitherSchema(new BooleanSchema(), new KeywordSchema([AllNodes])),
                "Whether the port is reachable from outside the cluster while the private network is on. The default "
                    + "is true only for a container port with a fixed number or address on the node. With all_nodes, every node "
                    + "forwards the port to the instance."
            )
        )
    );

    private static readonly ValueSchema Route = new EitherSchema(
        PortName,
        new ObjectSchema(
            new SchemaKey("port", PortName, "Name of the port; not needed if there is only one port."),
            new SchemaKey(
                "role",
                new KeywordSchema([InstanceRole.Primary.Word(), InstanceRole.Follower.Word()]),
                "With replicas: whether the route sends requests to primaries (default) or, for reads, to followers."
            ),
            new SchemaKey("sticky", new BooleanSchema(), "Whether a cookie keeps each visitor on one copy (default false)."),
            new SchemaKey("redirect", new StringSchema("a host name"), "The host name to which visitors are redirected."),
            new SchemaKey("shared", new BooleanSchema(), "Whether other projects may serve the same route (default false)."),
            new SchemaKey("private", new BooleanSchema(), "Whether the name exists only in the private network (default false)."),
            new SchemaKey("login", Codecs.Strings.Schema, "The users who may log in, each as USER:HASH from htpasswd."),
            new SchemaKey("allow", Codecs.Strings.Schema, "The addresses and networks of the visitors who are admitted."),
            new SchemaKey(
                "strip_prefix",
                new BooleanSchema(),
                "Whether the route's path is removed from requests (default false)."
            ),
            new SchemaKey(
                "forward_auth",
                new ObjectSchema(
                    new SchemaKey(
                        "route",
                        new StringSchema("a route"),
                        "The route of the authentication service.",
                        IsRequired: true
                    ),
                    new SchemaKey("path", new StringSchema("a path"), "The path that is requested from it (default /)."),
                    new SchemaKey("headers", Codecs.Strings.Schema, "The headers of its answer that are added to the request.")
                ),
                "A service that decides which requests may pass."
            )
        )
    );

    public static readonly RecordCodec<TagConstraint> Constraint = new RecordCodec<TagConstraint>(
        new TagConstraint("", [], Not: false)
    )
    {
        AtMostOneOf = ["is", "not", "absent"],
    }
        .Add(
            "tag",
            Codecs.Word,
            c => c.Key,
            (c, key) => c with { Key = key },
            "key of the tag; datacenter, group and node count as tags. If no other key is set, the node must have the tag, with any value",
            Field<TagConstraint>.Required,
            "key",
            isAlwaysStored: true
        )
        .AddKey(
            "is",
            Codecs.WordList("a list of words").Schema,
            (c, map) => map.Find("is") is { } values ? c with { Values = YamlNodes.Strings(values) } : c,
            (c, _) => c.Not ? null : Values(c),
            "the value that the tag must have, or a list of allowed values"
        )
        .AddKey(
            "not",
            Codecs.WordList("a list of words").Schema,
            (c, map) => map.Find("not") is { } values ? c with { Values = YamlNodes.Strings(values), Not = true } : c,
            (c, _) => c.Not ? Values(c) : null,
            "the value that the tag must not have, or a list of excluded values"
        )
        .AddKey(
            "absent",
            new BooleanSchema(),
            (c, map) => map.Flag("absent") == true ? c with { Not = true } : c,
            (c, _) => c is { Not: true, Values.Count: 0 } ? YamlNodes.From(true) : null,
            "`true`: the node must not have the tag at all"
        )
        .AddStored("values", Codecs.Arguments, c => c.Values, (c, values) => c with { Values = values }, isAlwaysStored: true)
        .AddStored("not", Codecs.Flag, c => c.Not, (c, isNegated) => c with { Not = isNegated }, isAlwaysStored: true);

    public static readonly FieldCodec<IReadOnlyList<PortSpec>> Ports = new NamedListCodec<PortSpec>(
        new RecordCodec<PortSpec>(new PortSpec("", null))
            .AddStored("name", Codecs.Word, p => p.Name, (p, name) => p with { Name = name }, isAlwaysStored: true)
            .AddStored(
                "fixed",
                Codecs.NumberOrNone(1, SpecLimits.MaxPort),
                p => p.Fixed,
                (p, number) => p with { Fixed = number },
                isAlwaysStored: true
            )
            .AddStored("part", Codecs.Word, p => p.Part, (p, part) => p with { Part = part }, isReleased: true)
            .AddStored(
                "inside",
                Codecs.NumberOrNone(1, SpecLimits.MaxPort),
                p => p.Inside,
                (p, number) => p with { Inside = number },
                isReleased: true
            )
            .AddStored("local", Codecs.Flag, p => p.IsLocal, (p, isLocal) => p with { IsLocal = isLocal }, isReleased: true)
            .AddStored(
                "protocol",
                Codecs.Choice<PortProtocol>("tcp udp both"),
                p => p.Protocol,
                (p, protocol) => p with { Protocol = protocol },
                isReleased: true
            )
            .AddStored("address", Codecs.Word, p => p.Address, (p, address) => p with { Address = address }, isReleased: true)
            .AddStored(
                "internal",
                Codecs.NumberOrNone(1, SpecLimits.MaxPort),
                p => p.Internal,
                (p, number) => p with { Internal = number },
                isReleased: true
            )
            .AddStored(
                "exposure",
                Codecs.Choice<PortExposure>($"default public private {AllNodes}"),
                p => p.Exposure,
                (p, value) => p with { Exposure = value },
                isReleased: true
            ),
        new MapSchema(Port, "a map of port names to auto or a number"),
        ReadPort,
        port => (port.Name, WritePort(port))
    );

    public static readonly FieldCodec<IReadOnlyList<RouteSpec>> Routes = new NamedListCodec<RouteSpec>(
        new RecordCodec<RouteSpec>(new RouteSpec("", ""))
            .AddStored("host", Codecs.Word, r => r.Host, (r, host) => r with { Host = host }, isAlwaysStored: true)
            .AddStored("port", Codecs.Word, r => r.Port, (r, port) => r with { Port = port }, isAlwaysStored: true)
            .AddStored(
                "to_followers",
                Codecs.Flag,
                r => r.ToFollowers,
                (r, toFollowers) => r with { ToFollowers = toFollowers },
                isReleased: true
            )
            .AddStored("path", Codecs.Word, r => r.Path, (r, path) => r with { Path = path }, isReleased: true)
            // Flag routes whose host is a pattern, so that they are not sent to older nodes. Those would treat the pattern as a
            // literal host name.
            .AddStored("pattern", Codecs.Flag, r => HostPattern.IsPattern(r.Host), (r, _) => r, isReleased: true)
            .AddStored(
                "private",
                Codecs.Flag,
                r => r.IsPrivate,
                (r, isPrivate) => r with { IsPrivate = isPrivate },
                isReleased: true
            )
            .AddStored("sticky", Codecs.Flag, r => r.IsSticky, (r, isSticky) => r with { IsSticky = isSticky }, isReleased: true)
            .AddStored("redirect", Codecs.Word, r => r.Redirect, (r, host) => r with { Redirect = host }, isReleased: true)
            .AddStored("shared", Codecs.Flag, r => r.IsShared, (r, isShared) => r with { IsShared = isShared })
            .AddStored(
                "login",
                Codecs.Strings,
                r => r.Rules.Login,
                (r, login) => r with { Rules = r.Rules with { Login = login } }
            )
            .AddStored(
                "allow",
                Codecs.Strings,
                r => r.Rules.Allow,
                (r, allow) => r with { Rules = r.Rules with { Allow = allow } }
            )
            .AddStored(
                "strip_prefix",
                Codecs.Flag,
                r => r.Rules.StripsPrefix,
                (r, strips) => r with { Rules = r.Rules with { StripsPrefix = strips } }
            )
            .AddStored(
                "forward_auth",
                new OptionalCodec<ForwardAuth>(
                    new RecordCodec<ForwardAuth>(new ForwardAuth(""))
                        .AddStored("route", Codecs.Word, a => a.Route, (a, route) => a with { Route = route })
                        .AddStored("path", Codecs.Word, a => a.Path, (a, path) => a with { Path = path })
                        .AddStored("headers", Codecs.Strings, a => a.Headers, (a, headers) => a with { Headers = headers })
                ),
                r => r.Rules.ForwardAuth,
                (r, auth) => r with { Rules = r.Rules with { ForwardAuth = auth } }
            ),
        new MapSchema(Route, "a map of host names to port names"),
        ReadRoute,
        route => (route.Host + route.Path, WriteRoute(route))
    );

    public static YamlNode WriteRoute(RouteSpec route) =>
        route is { ToFollowers: false, IsPrivate: false, IsSticky: false, IsShared: false, Redirect: "" }
        && route.Rules == RouteRules.None
            ? YamlNodes.From(route.Port)
            : YamlNodes.Map(
                ("port", route.Port.Length > 0 ? YamlNodes.From(route.Port) : null),
                ("sticky", route.IsSticky ? YamlNodes.From(true) : null),
                ("shared", route.IsShared ? YamlNodes.From(true) : null),
                ("redirect", route.Redirect.Length > 0 ? YamlNodes.From(route.Redirect) : null),
                ("role", route.ToFollowers ? YamlNodes.From(InstanceRole.Follower.Word()) : null),
                ("private", route.IsPrivate ? YamlNodes.From(true) : null),
                ("login", WriteList(route.Rules.Login)),
                ("allow", WriteList(route.Rules.Allow)),
                ("strip_prefix", route.Rules.StripsPrefix ? YamlNodes.From(true) : null),
                ("forward_auth", route.Rules.ForwardAuth is { } auth ? WriteForwardAuth(auth) : null)
            );

    private static YamlMap WriteForwardAuth(ForwardAuth auth) =>
        YamlNodes.Map(
            ("route", YamlNodes.From(auth.Route)),
            ("path", YamlNodes.From(auth.Path)),
            ("headers", WriteList(auth.Headers))
        );

    private static YamlList? WriteList(IReadOnlyList<string> values) => values.Count > 0 ? YamlNodes.From(values) : null;

    private static RouteRules ReadRules(YamlMap route) =>
        new()
        {
            // compose needs $$ for $ also in the keys that it ignores. No hash has two in a row.
            Login = [.. ReadRestriction(route, "login").Select(login => login.Replace("$$", "$", StringComparison.Ordinal))],
            Allow = ReadRestriction(route, "allow"),
            StripsPrefix = route.Flag("strip_prefix") == true,
            ForwardAuth = route.Find("forward_auth") is YamlMap auth ? ReadForwardAuth(auth) : null,
        };

    private static ForwardAuth ReadForwardAuth(YamlMap auth) =>
        new(auth.Text("route").TrimEnd('/')) { Path = auth.Text("path", "/"), Headers = YamlNodes.Strings(auth.Find("headers")) };

    /// <summary>A key without entries must not open the route, so it gets an entry that the validation refuses.</summary>
    private static IReadOnlyList<string> ReadRestriction(YamlMap route, string key) =>
        route.Find(key) is { } entries ? [.. YamlNodes.Strings(entries).DefaultIfEmpty("")] : [];

    private static YamlNode? Values(TagConstraint constraint) =>
        constraint.Values switch
        {
            [] => null,
            [var one] => YamlNodes.From(one),
            var all => YamlNodes.From(all),
        };

    private static PortSpec ReadPort(string name, YamlNode node) =>
        node is not YamlMap map
            ? new PortSpec(name, NumberSchema.Read(((YamlText)node).Value))
            : new PortSpec(name, map.Number("node"))
            {
                Part = map.Text("part"),
                Inside = map.Number("port"),
                IsLocal = map.Flag("local") == true,
                Address = string.Join(',', YamlNodes.Strings(map.Find("address"))),
                Protocol = ComponentEnumNames.TryParse<PortProtocol>(map.Text("protocol"), out var protocol)
                    ? protocol
                    : PortProtocol.Tcp,
                Internal = map.Number("internal"),
                Exposure = map.Flag("public") switch
                {
                    true => PortExposure.Public,
                    false => PortExposure.Private,
                    null when map.Text("public") == AllNodes => PortExposure.AllNodes,
                    null => PortExposure.Default,
                },
            };

    private static YamlNode WritePort(PortSpec port)
    {
        var number = port.Fixed is { } fixedPort ? YamlNodes.From(fixedPort) : YamlNodes.From("auto");
        return port == new PortSpec(port.Name, port.Fixed)
            ? number
            : YamlNodes.Map(
                ("part", port.Part.Length > 0 ? YamlNodes.From(port.Part) : null),
                ("port", port.Inside is { } inside ? YamlNodes.From(inside) : null),
                ("node", port.Fixed is null ? null : number),
                ("protocol", port.Protocol == PortProtocol.Tcp ? null : YamlNodes.From(port.Protocol.Word())),
                ("local", port.IsLocal ? YamlNodes.From(true) : null),
                ("address", WriteAddress(port.Address)),
                ("internal", port.Internal is { } internalNumber ? YamlNodes.From(internalNumber) : null),
                ("public", WriteExposure(port.Exposure))
            );
    }

    private static YamlText? WriteExposure(PortExposure exposure) =>
        exposure switch
        {
            PortExposure.Default => null,
            PortExposure.AllNodes => YamlNodes.From(AllNodes),
            _ => YamlNodes.From(exposure == PortExposure.Public),
        };

    private static YamlNode? WriteAddress(string address)
    {
        if (address.Length == 0)
        {
            return null;
        }

        return address.Contains(',', StringComparison.Ordinal)
            ? (YamlNode)YamlNodes.From(address.Split(','))
            : YamlNodes.From(address);
    }

    /// <summary>Reads one route.</summary>
    /// <param name="name">A host name, optionally followed by a path.</param>
    private static RouteSpec ReadRoute(string name, YamlNode node)
    {
        var slash = name.IndexOf('/', StringComparison.Ordinal);
        var (host, path) = slash < 0 ? (name, "") : (name[..slash], name[slash..].TrimEnd('/'));
        return node is YamlMap map
            ? new RouteSpec(host, map.Text("port"), map.Text("role") == InstanceRole.Follower.Word())
            {
                Path = path,
                IsPrivate = map.Flag("private") == true,
                IsSticky = map.Flag("sticky") == true,
                IsShared = map.Flag("shared") == true,
                Redirect = map.Text("redirect"),
                Rules = ReadRules(map),
            }
            : new RouteSpec(host, ((YamlText)node).Value) { Path = path };
    }
}
