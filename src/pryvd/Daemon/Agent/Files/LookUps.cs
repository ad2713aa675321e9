using Fluid;
using Fluid.Values;

namespace Pryvd.Agent.Files;

/// <summary>
/// Base class for template values that only contain named members, such as the object that holds all variables.
/// </summary>
internal abstract class TemplateLookup : FluidValue
{
    public override FluidValues Type => FluidValues.Object;

    public override bool Equals(FluidValue other) => ReferenceEquals(this, other);

    public override bool ToBooleanValue(TemplateContext context) => throw UsageError();

    public override decimal ToNumberValue(TemplateContext context) => throw UsageError();

    public override string ToStringValue(TemplateContext context) => throw UsageError();

    public override object ToObjectValue(TemplateContext context) => throw UsageError();

    public override ValueTask<FluidValue> GetIndexAsync(FluidValue index, TemplateContext context) =>
        GetValueAsync(index.ToStringValue(context), context);

    protected abstract Exception UsageError();
}

/// <summary>
/// Resolves <c>var.smtp.host</c> or <c>var["smtp.host"]</c> in a template. Variable names may contain dots. If no variable is
/// named "smtp", that name is therefore treated as the prefix of a longer name.
/// </summary>
/// <param name="path">The key prefix so far: empty, or ending with a dot.</param>
/// <param name="find">Returns the value of a key as JSON, or null if it is not set.</param>
/// <param name="missing">Creates the error for a key that is not set.</param>
internal sealed class VariableLookup(string path, Func<string, ValueTask<string?>> find, Func<string, Exception> missing)
    : TemplateLookup
{
    public override async ValueTask<FluidValue> GetValueAsync(string name, TemplateContext context) =>
        await find(path + name) is { } json ? TemplateValues.FromJson(json) : new VariableLookup($"{path}{name}.", find, missing);

    /// <summary>Implements <c>var contains "smtp.host"</c>, which tests whether the variable is set.</summary>
    public override async ValueTask<bool> ContainsAsync(FluidValue value, TemplateContext context) =>
        await find(path + value.ToStringValue(context)) is not null;

    public override ValueTask WriteToAsync(
        IFluidOutput output,
        System.Text.Encodings.Web.TextEncoder encoder,
        TemplateContext context
    ) => throw UsageError();

    protected override Exception UsageError() =>
        path.Length == 0
            ? new ConfigurationException("'var' needs the key of a variable, such as var.smtp.host")
            : missing(path[..^1]);
}

/// <summary>Resolves <c>instances.core</c> or <c>instances["my-core"]</c>.</summary>
internal sealed class InstancesLookup(Func<string, FluidValue> find) : TemplateLookup
{
    public override ValueTask<FluidValue> GetValueAsync(string name, TemplateContext context) => ValueTask.FromResult(find(name));

    public override ValueTask WriteToAsync(
        IFluidOutput output,
        System.Text.Encodings.Web.TextEncoder encoder,
        TemplateContext context
    ) => throw UsageError();

    protected override Exception UsageError() =>
        new ConfigurationException("'instances' needs the name of a component, such as instances.core");
}
