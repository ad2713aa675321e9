using Fluid;
using Fluid.Ast;
using Fluid.Ast.BinaryExpressions;
using Fluid.Values;
using Pryvd.Model.Components;

namespace Pryvd.Specs;

/// <summary>Finds the cluster variables that a component's templates require.</summary>
public static class TemplateVariables
{
    /// <summary>
    /// Returns the variables that the templates require, as written there. A name such as <c>var.limits.users</c> may also mean
    /// an entry of the map variable <c>limits</c>.
    /// </summary>
    public static IReadOnlyList<string> RequiredBy(ComponentSpec spec) =>
        [
            .. spec
                .Parts.Append<ProcessSpec>(spec)
                .SelectMany(part => part.Files)
                .Where(file => !file.IsText && file.Template.Contains("var", StringComparison.Ordinal))
                .SelectMany(file => KeysIn(file.Template))
                .Distinct(StringComparer.Ordinal),
        ];

    /// <summary>
    /// Returns the key and all its dot-separated prefixes. In a template, a dot can be part of a key or can select a map entry.
    /// </summary>
    public static IEnumerable<string> Prefixes(string key)
    {
        for (var dot = key.Length; dot > 0; dot = key.LastIndexOf('.', dot - 1))
        {
            yield return key[..dot];
        }
    }

    private static HashSet<string> KeysIn(string text)
    {
        var found = new Finder();
        found.VisitTemplate(Template.Parse(text));
        found.Needed.ExceptWith(found.Optional);
        return found.Needed;
    }

    private sealed class Finder : AstVisitor
    {
        private static readonly TemplateContext Empty = new();

        public HashSet<string> Needed { get; } = new(StringComparer.Ordinal);

        /// <summary>Variables that are optional, because the template checks whether they are set.</summary>
        public HashSet<string> Optional { get; } = new(StringComparer.Ordinal);

        protected override Expression VisitMemberExpression(MemberExpression memberExpression)
        {
            var names = memberExpression.Segments.Select(NameOf).TakeWhile(name => name is not null).ToList();
            if (names is ["var", _, ..])
            {
                Needed.Add(string.Join('.', names.Skip(1)));
            }

            return base.VisitMemberExpression(memberExpression);
        }

        protected override Expression VisitContainsBinaryExpression(ContainsBinaryExpression containsBinaryExpression)
        {
            if (containsBinaryExpression.Right is LiteralExpression { Value: StringValue key })
            {
                Optional.Add(key.ToStringValue(Empty));
            }

            return base.VisitContainsBinaryExpression(containsBinaryExpression);
        }

        private static string? NameOf(MemberSegment segment) =>
            segment switch
            {
                IdentifierSegment { Identifier: var name } => name,
                IndexerSegment { Expression: LiteralExpression { Value: StringValue name } } => name.ToStringValue(Empty),
                _ => null,
            };
    }
}
