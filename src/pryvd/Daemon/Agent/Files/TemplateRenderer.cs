using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.RegularExpressions;
using Fluid;
using Fluid.Values;
using Pryvd.Model.Components;
using Pryvd.Specs;

namespace Pryvd.Agent.Files;

/// <summary>
/// Renders a template with limits on time, steps and size, so that a faulty template cannot consume unbounded resources.
/// </summary>
internal static partial class TemplateRenderer
{
    public const int MaxCharacters = 1 << 20;
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Longer timeout for the first render, during which a managed build compiles the template library. That is slow on a
    /// small machine during startup.
    /// </summary>
    private static readonly TimeSpan FirstRenderTimeout = TimeSpan.FromSeconds(20);

    private const int MaxSteps = 1_000_000;
    private const int MaxItems = 100_000;
    private const int MaxRecursion = 20;

    /// <summary>The start of the library's error message when a limit is exceeded.</summary>
    private const string LimitErrorPrefix = "The maximum ";

    private static readonly Lazy<TemplateOptions> Options = new(() =>
        new TemplateOptionsBuilder()
            .WithStrictVariables()
            .WithStrictFilters()
            .WithMaxSteps(MaxSteps)
            .WithMaxOutputSize(MaxCharacters)
            .WithMaxCollectionSize(MaxItems)
            .WithMaxRecursion(MaxRecursion)
            .WithJsonSerializerOptions(new JsonSerializerOptions { TypeInfoResolver = new TemplateJson() })
            .Build()
    );

    private static volatile bool _hasRendered;

    /// <summary>Caches each parsed template for as long as the component spec that contains it exists.</summary>
    private static readonly ConditionalWeakTable<string, IFluidTemplate> Parsed = [];

    /// <exception cref="ConfigurationException">Rendering failed. The message gives the line and the cause.</exception>
    public static Task<string> RunAsync(
        string template,
        IReadOnlyList<(string Name, FluidValue Value)> names,
        CancellationToken cancel
    ) => RunAsync(template, names, _hasRendered ? Timeout : FirstRenderTimeout, cancel);

    /// <exception cref="ConfigurationException">Rendering failed. The message gives the line and the cause.</exception>
    public static async Task<string> RunAsync(
        string template,
        IReadOnlyList<(string Name, FluidValue Value)> names,
        TimeSpan timeout,
        CancellationToken cancel
    )
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        limit.CancelAfter(timeout);
        try
        {
            var context = new TemplateContext(Options.Value) { CancellationToken = limit.Token };
            foreach (var (name, value) in names)
            {
                context.SetValue(name, value);
            }

            var text = await Parsed.GetValue(template, Template.Parse).RenderAsync(context);
            _hasRendered = true;
            return text;
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            throw new ConfigurationException($"rendering took longer than {timeout.TotalSeconds} s") { IsSlow = true };
        }
        catch (Exception failure) when (failure is not OperationCanceledException)
        {
            // Template filters can throw many kinds of exceptions. Each of them indicates an error in the template, so all are
            // reported as configuration errors.
            throw new ConfigurationException(Cause(template, failure)) { ExceedsLimit = ExceedsLimit(failure) };
        }
    }

    /// <summary>
    /// Whether the exception reports an exceeded rendering limit. The template library has no exception type for this case, so
    /// the message prefix is checked.
    /// </summary>
    private static bool ExceedsLimit(Exception failure) => failure.Message.StartsWith(LimitErrorPrefix, StringComparison.Ordinal);

    private static string Cause(string template, Exception failure) =>
        failure switch
        {
            ParseException => Template.FindError(template),
            FileNotFoundException => "templates cannot include other files; put the text into the template",
            FluidException when UndefinedName().Match(failure.Message) is { Success: true } name => AppearsIn(
                template,
                name.Groups[2].Value
            )
                ? WithLineNumber(template, name.Groups[2].Value, $"there is no {name.Groups[1].Value} '{name.Groups[2].Value}'")
                : DescribeComputedName(template),
            _ when ExceedsLimit(failure) => StatusReasons.TemplateRefused + failure.Message,
            ConfigurationException { Name: { } name } => AppearsIn(template, name)
                ? WithLineNumber(template, name, failure.Message)
                : DescribeComputedName(template),
            // The template library's error message may quote a value, and the value may be a secret. Only quoted text that
            // appears in the template itself is safe to show.
            _ => Quote()
                .Replace(failure.Message, quote =>
                    template.Contains(quote.Groups[1].Value, StringComparison.Ordinal) ? quote.Value : "'...'"
                ),
        };

    /// <summary>
    /// Whether a name appears literally in the template. Other names may come from variable values, which must not appear in
    /// messages.
    /// </summary>
    private static bool AppearsIn(string template, string name) =>
        Regex.IsMatch(template, $@"(?<![\w-]){Regex.Escape(name)}(?![\w-])", RegexOptions.CultureInvariant);

    /// <summary>
    /// Builds the error message for a template that computes a variable name, such as <c>var[instance.node]</c>, when no such
    /// variable exists. The message lists the expressions that may be responsible.
    /// </summary>
    private static string DescribeComputedName(string template)
    {
        var expressions = Indexed().Matches(template).Select(found => found.Value).Distinct(StringComparer.Ordinal).ToList();
        return expressions.Count == 0
            ? "the template computes a variable name, and no such variable exists"
            : WithLineNumber(
                template,
                expressions[0],
                $"the name computed by {string.Join(" or ", expressions)} does not exist; 'pryvd var list' shows what is set"
            );
    }

    /// <summary>The template library reports no line number, so search the template for the name.</summary>
    private static string WithLineNumber(string template, string name, string cause)
    {
        var position = template.IndexOf(name, StringComparison.Ordinal);
        return position < 0 ? cause : $"line {template.AsSpan(0, position).Count('\n') + 1}: {cause}";
    }

    [GeneratedRegex("^Undefined (variable|filter) '(.+)'")]
    private static partial Regex UndefinedName();

    /// <summary>Matches an index expression such as <c>var[instance.node]</c>.</summary>
    [GeneratedRegex(@"\w[\w.-]*\[[^\]]*\]+")]
    private static partial Regex Indexed();

    [GeneratedRegex("'(.*)'", RegexOptions.Singleline)]
    private static partial Regex Quote();
}
