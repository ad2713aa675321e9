using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Fluid;
using Fluid.Values;
using Pryvd.Agent.Core;
using Pryvd.Agent.Traffic;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Files;

internal static class TemplateValues
{
    public static FluidValue From(TemplateInstance instance) =>
        Record([.. StableFields(instance), ("state", Text(instance.State)), ("healthy", BooleanValue.Create(instance.Healthy))]);

    /// <summary>
    /// Converts instances to a template value without the fields that change on a restart. Otherwise a file that restarts its
    /// instance on every change would cause endless restarts.
    /// </summary>
    public static FluidValue StableFields(TemplateList<TemplateInstance> instances) =>
        ArrayValue.Create([.. instances.Items.Select(instance => Record([.. StableFields(instance)]))]);

    private static IEnumerable<(string Name, FluidValue Value)> StableFields(TemplateInstance instance) =>
        [
            ("id", Text(instance.Id)),
            ("component", Text(instance.Component)),
            ("ordinal", NumberValue.Create(instance.Ordinal)),
            ("node", Text(instance.Node)),
            ("datacenter", Text(instance.Datacenter)),
            ("address", Text(instance.Address)),
            ("ports", Ports(instance.Ports)),
            ("role", Text(instance.Role.Word())),
        ];

    public static FluidValue From(TemplateNode node) =>
        Record(
            ("name", Text(node.Name)),
            ("address", Text(node.Address)),
            ("datacenter", Text(node.Datacenter)),
            ("group", Text(node.Group)),
            ("state", Text(node.State)),
            ("tags", DictionaryValue.Create(new Tags(node.Tags.Items)))
        );

    /// <summary>A template must ask for a host name with rules, because one that ignores them would serve it unprotected.</summary>
    public static FluidValue From(Route route)
    {
        if (!route.HasRules)
        {
            return Record([.. Fields(route)]);
        }

        var headers = route.AllRules.SelectMany(rules => HeadersOf(rules.ForwardAuth)).Distinct();
        var whole = Record([.. Fields(route), ("auth_headers", Texts(headers))]);
        return Record([.. Fields(route.WithoutPaths()), ("with_rules", ArrayValue.Create([whole]))]);
    }

    private static IEnumerable<(string Name, FluidValue Value)> Fields(Route route) =>
        [
            ("host", Text(HostPattern.ToWildcard(route.Host))),
            ("namespace", Text(route.Namespace)),
            ("targets", From(route.Targets)),
            ("paths", ArrayValue.Create([.. route.Paths.Select(From)])),
            ("sticky", BooleanValue.Create(route.IsSticky)),
            ("redirect", Text(route.Redirect)),
            ("has_root", BooleanValue.Create(route.HasRoot)),
            ("logins", Texts(route.Logins.Select(login => login.Name.Key).Distinct())),
            ("by_user", BooleanValue.Create(HostPattern.IsPerUser(route.Host))),
            .. Fields(route.Rules, route.AuthTargets),
        ];

    private static FluidValue From(RoutePath path) =>
        Record([
            ("path", Text(path.Path)),
            ("targets", From(path.Targets)),
            ("sticky", BooleanValue.Create(path.IsSticky)),
            .. Fields(path.Rules, path.AuthTargets),
        ]);

    private static IEnumerable<(string Name, FluidValue Value)> Fields(
        RouteRules rules,
        IReadOnlyList<RouteTarget> authTargets
    ) =>
        [
            ("restricted", BooleanValue.Create(rules.IsRestricted)),
            ("rules_id", Text(rules.IsRestricted ? IdOf(rules) : "")),
            ("login", Texts(rules.Login)),
            ("allow", Texts(rules.Allow)),
            ("strip_prefix", BooleanValue.Create(rules.StripsPrefix)),
            (
                "forward_auth",
                rules.ForwardAuth is { } auth
                    ? Record(("path", Text(auth.Path)), ("headers", Texts(HeadersOf(auth))), ("targets", From(authTargets)))
                    : BooleanValue.False
            ),
        ];

    /// <summary>Is the same on all nodes for the same checks, so that a proxy can tell another one which a request has passed.</summary>
    private static string IdOf(RouteRules rules)
    {
        var auth = rules.ForwardAuth;
        string[] values = [.. rules.Login, "", .. rules.Allow, "", auth?.Route ?? "", auth?.Path ?? "", .. HeadersOf(auth)];
        return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', values))))[..16];
    }

    private static IEnumerable<string> HeadersOf(ForwardAuth? auth) =>
        auth?.Headers.Select(header => header.ToLowerInvariant()) ?? [];

    private static ArrayValue Texts(IEnumerable<string> texts) => ArrayValue.Create([.. texts.Select(Text)]);

    private static ArrayValue From(IReadOnlyList<RouteTarget> targets) => ArrayValue.Create([.. targets.Select(From)]);

    private static FluidValue From(RouteTarget target) =>
        Record(
            ("instance", Text(target.Instance.ToString())),
            ("home", Text(UserLookup.NameOf(target.Instance))),
            ("node", Text(target.Node)),
            ("address", Text(target.Address)),
            ("port", NumberValue.Create(target.Port)),
            ("own_port", NumberValue.Create(target.OwnPort)),
            ("scheme", Text(target.IsHttps ? "https" : "http"))
        );

    /// <summary>Describes the instance for which the file is rendered.</summary>
    public static FluidValue OwnInstance(Assignment assignment, AgentSelf self, string group, RoleInfo? role) =>
        Record(
            ("id", Text(assignment.Instance.ToString())),
            ("component", Text(assignment.Instance.Component)),
            ("ordinal", NumberValue.Create(assignment.Instance.Ordinal)),
            ("node", Text(self.Name)),
            ("datacenter", Text(self.Datacenter)),
            ("group", Text(group)),
            ("address", Text(self.Address)),
            ("bind", Text(self.Bind)),
            ("user_lookup", Text(self.UserLookup)),
            ("ipv6", BooleanValue.Create(Socket.OSSupportsIPv6)),
            ("ports", Ports(assignment.Ports)),
            ("role", Text(assignment.Role.Word())),
            ("primary", role?.Primary is { } primary ? From(primary) : Absent.Value),
            ("data", Text(self.Paths.DataOf(assignment))),
            ("files", Text(self.Paths.FilesOf(assignment.Instance)))
        );

    private static DictionaryValue From(PrimaryInfo primary) =>
        Record(
            ("id", Text(primary.Instance.ToString())),
            ("node", Text(primary.Node)),
            ("address", Text(primary.Address)),
            ("ports", Ports(primary.Ports))
        );

    /// <summary>Converts a variable's JSON value.</summary>
    public static FluidValue FromJson(string json)
    {
        using var document = JsonDocument.Parse(json);
        return From(document.RootElement);
    }

    private static FluidValue From(JsonElement value) =>
        value.ValueKind switch
        {
            JsonValueKind.Object => Record([.. value.EnumerateObject().Select(field => (field.Name, From(field.Value)))]),
            JsonValueKind.Array => ArrayValue.Create([.. value.EnumerateArray().Select(From)]),
            JsonValueKind.String => Text(value.GetString()!),
            JsonValueKind.Number when value.TryGetDecimal(out var number) => NumberValue.Create(number),
            JsonValueKind.True => BooleanValue.True,
            JsonValueKind.False => BooleanValue.False,
            JsonValueKind.Null => Absent.Value,
            _ => Text(value.GetRawText()),
        };

    private static FluidValue Ports(IReadOnlyDictionary<string, int> ports) =>
        Record([.. ports.Select(port => (port.Key, (FluidValue)NumberValue.Create(port.Value)))]);

    private static FluidValue Text(string text) => StringValue.Create(text);

    private static DictionaryValue Record(params ReadOnlySpan<(string Name, FluidValue Value)> fields)
    {
        var record = new Dictionary<string, FluidValue>(StringComparer.Ordinal);
        foreach (var (name, value) in fields)
        {
            record[name] = value;
        }

        return DictionaryValue.Create(new FluidValueDictionaryFluidIndexable(record));
    }

    /// <summary>A node's tags as a template value. Reading a missing tag returns nil instead of causing an error.</summary>
    private sealed class Tags(IReadOnlyDictionary<string, string> tags) : IFluidIndexable
    {
        public int Count => tags.Count;

        public IEnumerable<string> Keys => tags.Keys;

        public bool TryGetValue(string name, out FluidValue value)
        {
            value = tags.TryGetValue(name, out var text) ? Text(text) : Absent.Value;
            return true;
        }
    }

    /// <summary>
    /// A nil value that templates can read without causing an error. The template library's own nil value cannot be used, because
    /// it is reported as an undefined name.
    /// </summary>
    private sealed class Absent : FluidValue
    {
        public static readonly Absent Value = new();

        public override FluidValues Type => FluidValues.Nil;

        public override bool Equals(FluidValue other) => other.IsNil();

        public override bool ToBooleanValue(TemplateContext context) => false;

        public override decimal ToNumberValue(TemplateContext context) => 0;

        public override string ToStringValue(TemplateContext context) => "";

        public override object ToObjectValue(TemplateContext context) => null!;
    }
}
