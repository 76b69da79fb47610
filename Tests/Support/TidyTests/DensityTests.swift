import Testing

@Suite("each statement holds one idea")
struct DensityTests {
    @Test("no file assigns unrelated values as a tuple, or chains ternaries", arguments: ["Sources", "Tests"])
    func repository(folder: String) throws {
        let files = try TextFile.all(".swift", in: folder)
        try #require(!files.isEmpty)
        #expect(files.flatMap(DensityRule.tupleAssignments) == [], "write one statement for each value")
        #expect(files.flatMap(DensityRule.chainedTernaries) == [], "use an `if` or a `switch` expression")
    }

    @Test(
        "a tuple assignment is caught",
        arguments: [
            "(a, b) = (x, y)", "let (a, b) = (f(x), [1, 2])", "if ready { (self.a, self.b) = (a, b) }",
            "(a, b) =\n    (x, y)", "(a, b) = try (f(), g())", "case .one: (a, b) = (x, y)",
        ])
    func plantedTuple(code: String) {
        #expect(DensityRule.tupleAssignments(in: TextFile("A", text: code)) == ["A:1"])
    }

    @Test(
        "a swap, a function's result, a pattern, a type and text are not tuple assignments",
        arguments: [
            "(a, b) = (b, a)", "let (a, b) = divide(x, y)", "let (a, b) = (pair ?? other).parts", "// (a, b) = (x, y)",
            "if case .pair(let a, let b) = (x) {", "say(\"(a, b) = (x, y)\")", "if case (.a, .b) = (x, y) {",
            "var last: (ready: Int, unacked: Int) = (0, 0)",
        ])
    func fineTuple(code: String) {
        #expect(DensityRule.tupleAssignments(in: TextFile("A", text: code)) == [])
    }

    @Test(
        "a chained ternary is caught",
        arguments: [
            "a ? 1 : b ? 2 : 3", "a ? (b ? 1 : 2) : 3", "let x =\n    a\n    ? f(1, 2)\n    : b ? 2 : 3",
            "a ? \"x, y\" : b ? \"\" : c", "say(\"\\(a ? 1 : b ? 2 : 3)\")",
        ])
    func plantedChain(code: String) {
        #expect(DensityRule.chainedTernaries(in: TextFile("A", text: code)) == ["A:1"])
    }

    @Test(
        "separate ternaries, optionals and text are not chains",
        arguments: [
            "f(a ? 1 : 2, b ? 3 : 4)", "(a ? 1 : 2) + (b ? 3 : 4)", "a ? b?.c ?? 1 : 2", "a ? \" ? help\" : b",
            "x = a ? 1 : 2\ny = b ? 3 : 4", "a ? 1 : 2  // or b ? 3 : 4",
        ])
    func fineChain(code: String) {
        #expect(DensityRule.chainedTernaries(in: TextFile("A", text: code)) == [])
    }
}
